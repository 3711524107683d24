package dev.plinth.server.http2;

import io.netty.handler.codec.http2.Http2Exception;

/** Takes the new streams of a connection, on its event loop. */
@FunctionalInterface
public interface RequestHandler {
    /**
     * Begins a request.
     *
     * @param head the request's headers; valid only until this method returns
     * @return the listener that receives the rest of the request
     * @throws Http2Exception if the request is malformed. This resets the stream.
     */
    StreamListener open(ServerStream stream, RequestHead head) throws Http2Exception;
}
