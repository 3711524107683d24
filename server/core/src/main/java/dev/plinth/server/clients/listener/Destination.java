package dev.plinth.server.clients.listener;

import dev.plinth.server.rpc.MethodTable;
import org.jspecify.annotations.Nullable;

/**
 * What serves a connection for as long as it is open.
 *
 * @param methods null to close a connection that uses HTTP/2 on a port for gRPC
 * @param http handles the requests that are not gRPC; null to reject them
 */
public record Destination(@Nullable MethodTable methods, @Nullable PlainHttp http) {}
