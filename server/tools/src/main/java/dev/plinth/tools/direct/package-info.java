/**
 * The short way of {@code ctl} to a server: unary gRPC calls over a blocking socket. It starts in a
 * fraction of the time that gRPC and Netty need, and leaves everything unusual to them.
 */
@NullMarked
package dev.plinth.tools.direct;

import org.jspecify.annotations.NullMarked;
