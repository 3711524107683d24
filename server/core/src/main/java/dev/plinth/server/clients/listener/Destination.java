package dev.plinth.server.clients.listener;

import dev.plinth.server.rpc.MethodTable;
import org.jspecify.annotations.Nullable;

/**
 * The gRPC methods and the HTTP handler of one store. A {@link Router} chooses them for each
 * connection, which they serve for as long as it is open.
 *
 * @param methods null to close a connection that uses HTTP/2 on a port for gRPC
 * @param http handles the requests that are not gRPC; null to reject them
 */
public record Destination(@Nullable MethodTable methods, @Nullable PlainHttp http) {}
