/**
 * A minimal gRPC client for {@code plinth ctl}, which makes unary calls over a blocking socket. It
 * starts in a fraction of the time that grpc-java and Netty need, and leaves everything unusual to
 * them.
 */
@NullMarked
package dev.plinth.tools.direct;

import org.jspecify.annotations.NullMarked;
