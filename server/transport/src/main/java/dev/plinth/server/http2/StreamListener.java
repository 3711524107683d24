package dev.plinth.server.http2;

import io.netty.buffer.ByteBuf;
import io.netty.util.AsciiString;

/** Receives what happens on a stream. All methods run on the connection's event loop. */
public interface StreamListener {
    /**
     * Receives a part of the request's body. The client may send more once {@link
     * ServerStream#markConsumed} has been called for these bytes.
     *
     * @param bytes may be empty; valid only until this method returns, unless the listener retains
     *     a slice
     * @param isLast whether the request ends here
     */
    void onData(ByteBuf bytes, boolean isLast);

    /** {@link ServerStream#isReady} has become true again. */
    void onReady();

    /**
     * Reports that the stream has closed. It is called once, and no other call follows.
     *
     * @param isResponseSent whether the whole response has been passed to the socket
     */
    void onClosed(boolean isResponseSent);

    /** The connection will end soon, and the client will continue on another one. */
    default void onDraining() {}

    /**
     * Whether a connection that is being drained should wait for this stream to end. The default is
     * to wait. Listeners of streams that may never end, such as watches, override this.
     *
     * @param isGraceOver whether the drain has lasted so long that a quick call would have ended
     */
    default boolean delaysDrain(boolean isGraceOver) {
        return true;
    }

    /**
     * Returns a listener that discards the request's body, for a request that is answered without
     * it.
     */
    static StreamListener discarding(ServerStream stream) {
        return discarding(stream, () -> {});
    }

    /**
     * Responds with only headers, and returns a listener that discards the body. If the body has a
     * declared length, the response is sent only after the body's end, because curl loses the
     * status or hangs if a response interrupts its upload.
     */
    static StreamListener refusing(ServerStream stream, RequestHead head, HeaderBlock response) {
        Runnable respond =
                () -> {
                    stream.writeHeaders(response, /* isLast= */ true);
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
            public void onData(ByteBuf bytes, boolean isLast) {
                stream.markConsumed(bytes.readableBytes());
                if (isLast) {
                    atEnd.run();
                }
            }

            @Override
            public void onReady() {}

            @Override
            public void onClosed(boolean isResponseSent) {}
        };
    }
}
