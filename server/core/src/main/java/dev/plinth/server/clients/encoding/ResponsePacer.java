package dev.plinth.server.clients.encoding;

import com.google.protobuf.CodedOutputStream;
import dev.plinth.server.state.result.DirectBody;
import java.io.IOException;

/** Limits the speed of a long response to that of its receiver. */
public interface ResponsePacer {
    /**
     * Waits until there is room for more data.
     *
     * @return false if the receiver has disconnected
     */
    boolean awaitRoom() throws InterruptedException;

    /**
     * Waits until the scheduler gives this response a turn to read {@code bytes} from the store.
     * Returns an action that ends this turn, which the caller must run after the read. The default
     * does not wait.
     */
    default Runnable awaitTurn(long bytes) throws InterruptedException {
        return () -> {};
    }

    /** A body that is read from the store while it is written, by a thread that may block. */
    interface Body extends DirectBody, AutoCloseable {
        /** Writes the body to a client of the gateway, at that client's speed. */
        void writeTo(CodedOutputStream out, ResponsePacer receiver) throws IOException;

        /**
         * Releases the revisions that the body keeps from being compacted. Call this even if
         * nothing was written.
         */
        @Override
        void close();
    }
}
