package dev.plinth.server.clients.listener;

import dev.plinth.server.http2.RequestHandler;
import io.netty.channel.ChannelPipeline;

/** Handles requests to the client port that do not use gRPC. */
public interface PlainHttp {
    /** The last handler of an HTTP/1.1 connection. */
    interface Connection {
        /** Closes it after the request in progress, or now if there is none. On its event loop. */
        void closeAfterResponse();

        /**
         * Brings it closer to its end, as {@link ConnectionDrain} describes. On its event loop.
         *
         * @param isLate whether a quick request would have come and ended by now
         * @return whether it has ended
         */
        boolean drain(boolean isLate);
    }

    /**
     * Adds the handlers for an HTTP/1.1 connection to the end of the pipeline. Called on the
     * connection's event loop.
     */
    void serve(ChannelPipeline pipeline);

    /** Adds the handlers for an HTTP/2 connection. Its data starts with the client's preface. */
    void serveHttp2(ChannelPipeline pipeline);

    /** Handles the HTTP requests of an HTTP/2 connection, which gRPC may use too. */
    RequestHandler sharedRequests();
}
