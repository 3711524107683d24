package dev.plinth.server.clients.listener;

import dev.plinth.server.rpc.MethodTable;
import org.jspecify.annotations.Nullable;

/**
 * The gRPC methods and the HTTP handler of one store. A {@link Router} chooses them for each
 * connection, which they serve for as long as it is open.
 *
 * @param methods the gRPC methods; if null, an HTTP/2 connection on a gRPC port is closed
 * @param http handles the requests that are not gRPC; null to reject them
 */
public record Destination(@Nullable MethodTable methods, @Nullable NonGrpcHandlers http) {}
