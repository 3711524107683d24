/**
 * Opens the connections that leave a process, for members, proxies, tools and the client alike.
 * {@link dev.plinth.server.outbound.RouteResolver} finds the ways to an {@link
 * dev.plinth.server.outbound.Endpoint}, {@link dev.plinth.server.outbound.Connector} tries them,
 * and {@link dev.plinth.server.outbound.GrpcChannels} gives both to gRPC. TLS is in the package
 * {@code handshake}.
 */
@NullMarked
package dev.plinth.server.outbound;

import org.jspecify.annotations.NullMarked;
