package dev.plinth.server.clients.listener;

import dev.plinth.server.http2.RequestHandler;
import io.netty.channel.ChannelPipeline;

/** Handles requests to the client port that do not use gRPC. */
public interface NonGrpcHandlers {
    /** The last handler of an HTTP/1.1 connection. */
    interface Connection {
        /**
         * Closes the connection after the request in progress, or now if there is none. Call this
         * on its event loop.
         */
        void closeAfterResponse();

        /**
         * Takes the next step toward closing the connection without losing a response. {@link
         * ConnectionDrain} calls this repeatedly on the connection's event loop.
         *
         * @param isGraceOver whether to stop waiting for a request that may still be on its way
         * @return whether the connection has ended
         */
        boolean drain(boolean isGraceOver);

        /** Whether a whole request has arrived, and its response has not begun. */
        default boolean awaitsResult() {
            return false;
        }
    }

    /**
     * Adds the handlers for an HTTP/1.1 connection to the end of the pipeline. Called on the
     * connection's event loop.
     */
    void serve(ChannelPipeline pipeline);

    /** Adds the handlers for an HTTP/2 connection. Its data starts with the client's preface. */
    void serveHttp2(ChannelPipeline pipeline);

    /**
     * Returns the handler for the non-gRPC requests of an HTTP/2 connection that may also carry
     * gRPC calls.
     */
    RequestHandler http2RequestHandler();
}
