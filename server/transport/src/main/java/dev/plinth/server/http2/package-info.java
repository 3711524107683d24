/**
 * HTTP/2 for the client port, as RFC 9113 describes it. gRPC calls and plain HTTP requests both run
 * on its streams.
 *
 * <p>{@link dev.plinth.server.http2.ConnectionHandler} is the Netty handler of a connection. It
 * gives each new {@link dev.plinth.server.http2.ServerStream} to a {@link
 * dev.plinth.server.http2.RequestHandler}. Any thread may write a response into its stream. The
 * connection's event loop then frames the responses of all streams into one buffer, and sends it
 * with one system call.
 *
 * <p>Netty decodes the headers. The rest is our own code, because Netty's general codec takes more
 * processor time for a put than the store does, and the JIT compiler needs seconds for that codec
 * after each start.
 */
@NullMarked
package dev.plinth.server.http2;

import org.jspecify.annotations.NullMarked;
