package dev.plinth.server.http2;

import io.netty.buffer.ByteBuf;
import io.netty.util.AsciiString;

/** Receives what happens on a stream. All methods run on the connection's event loop. */
public interface StreamListener {
    /**
     * Receives a part of the request's body. The client may send more once {@link
     * ServerStream#consumed} has been called for these bytes.
     *
     * @param bytes may be empty; valid only until this method returns, unless it retains a slice
     * @param isLast whether the request ends here
     */
    void data(ByteBuf bytes, boolean isLast);

    /** {@link ServerStream#isReady} has become true again. */
    void ready();

    /**
     * The stream is over. Called once, and last.
     *
     * @param hasResponse whether the whole response has been passed to the socket
     */
    void closed(boolean hasResponse);

    /** The connection will end soon, and the client will continue on another one. */
    default void draining() {}

    /**
     * Whether a connection that drains waits for this stream, because it will end by itself.
     *
     * @param isLate whether a quick one would have ended by now
     */
    default boolean isAwaited(boolean isLate) {
        return true;
    }

    /** For a request that is answered without reading its body. */
    static StreamListener discarding(ServerStream stream) {
        return discarding(stream, () -> {});
    }

    /**
     * Responds with only headers. If the body has a known length, that waits for its end, because
     * curl loses the status or hangs if a response interrupts its upload.
     */
    static StreamListener refusing(ServerStream stream, RequestHead head, HeaderBlock response) {
        Runnable respond =
                () -> {
                    stream.writeHeaders(response, true);
                    stream.flush();
                };
        if (head.get(AsciiString.of("content-length")) != null) {
            return discarding(stream, respond);
        }
        respond.run();
        return discarding(stream);
    }

    private static StreamListener discarding(ServerStream stream, Runnable atEnd) {
        return new StreamListener() {
            @Override
            public void data(ByteBuf bytes, boolean isLast) {
                stream.consumed(bytes.readableBytes());
                if (isLast) {
                    atEnd.run();
                }
            }

            @Override
            public void ready() {}

            @Override
            public void closed(boolean hasResponse) {}
        };
    }
}
