package dev.plinth.server.clients.http;

import io.netty.buffer.ByteBuf;

/**
 * Receives the body and the events of one HTTP request, over HTTP/1.1, HTTP/2 or a web socket. A
 * dispatcher returns one for each request, and the response goes to an {@link HttpResponder}.
 * Called on the connection's event loop.
 */
public interface Exchange {
    /** Receives a part of the body. The buffer is valid only until this method returns. */
    void content(ByteBuf bytes);

    /**
     * Reports how many bytes of a long, incomplete frame a web socket now holds in its buffer; may
     * be 0.
     */
    default void buffered(int bytes) {}

    /**
     * Whether the exchange needs any more of the body, now or later. A web socket asks this after
     * each message, because its protocol does not mark the end of a request.
     */
    boolean wantsMore();

    /**
     * Whether the exchange accepts more of the body right now. After returning false, it calls
     * {@link HttpResponder#resumeReading} once it has room again.
     */
    default boolean hasRoom() {
        return true;
    }

    /**
     * Whether {@link #hasRoom} is false because the exchange waits for memory. It then still
     * accepts the bytes that the client has already sent.
     */
    default boolean awaitsMemory() {
        return false;
    }

    /** Whether the body is a stream of requests, between which the client may pause. */
    default boolean takesStream() {
        return false;
    }

    /** The body is complete. */
    void end();

    /** The connection accepts more of the response. */
    void writable();

    /** The connection was closed. */
    void aborted();
}
