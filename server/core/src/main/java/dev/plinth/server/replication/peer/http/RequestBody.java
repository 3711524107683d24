package dev.plinth.server.replication.peer.http;

import io.netty.buffer.ByteBuf;
import java.io.IOException;

/** Receives the body of a request as it arrives, on the connection's event loop. */
public interface RequestBody {
    /** Receives a part of the body. The buffer is only valid during the call. */
    void content(ByteBuf part) throws IOException;

    /** The body is complete. */
    void end() throws IOException;

    /**
     * The body's HTTP framing is broken, so the last parts may have had wrong bytes. {@link
     * #aborted} follows.
     */
    default void malformed() {}

    /** The connection ended in the middle of the body. */
    default void aborted() {}

    /** Returns a receiver that discards the body, and runs the action when the body is complete. */
    static RequestBody discardThen(Runnable action) {
        return new RequestBody() {
            @Override
            public void content(ByteBuf part) {}

            @Override
            public void end() {
                action.run();
            }
        };
    }
}
