/**
 * Opens the connections that leave a process, for members, proxies, tools and the client alike.
 * {@link dev.plinth.server.outbound.RouteResolver} finds the addresses that lead to an {@link
 * dev.plinth.server.outbound.Endpoint}, {@link dev.plinth.server.outbound.Connector} tries them in
 * turn, and {@link dev.plinth.server.outbound.GrpcChannelFactory} makes a gRPC channel that uses
 * them. TLS is in the package {@code handshake}.
 */
@NullMarked
package dev.plinth.server.outbound;

import org.jspecify.annotations.NullMarked;
