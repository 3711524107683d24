package dev.plinth.server.clients.call;

import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.rpc.Call;
import java.util.concurrent.CompletableFuture;

/**
 * Sends a server stream as fast as the receiver accepts it. The thread that uses it must be allowed
 * to block.
 *
 * <p>{@link #send} waits until the call has little unsent data. To create large messages only then,
 * call {@link #awaitRoom} first.
 */
public final class StreamSender {
    private final SingleRequest request;
    private long sentBytes;

    StreamSender(SingleRequest request) {
        this.request = request;
    }

    /**
     * Sends a message when there is room for it.
     *
     * @return false if the receiver has disconnected
     */
    public boolean send(EncodedResponse response) throws InterruptedException {
        if (!awaitRoom()) {
            return false;
        }
        sendAtOnce(response);
        return true;
    }

    /**
     * Sends a message without waiting for room. A sender uses this while it holds a turn in the
     * scheduler, which it must not keep while it waits for its client.
     */
    public void sendAtOnce(EncodedResponse response) {
        sentBytes += response.size();
        request.call().sendMessage(response);
    }

    /**
     * Returns a future that completes at the end of the call, when no message waits for the
     * receiver any more. Call this at most once.
     */
    CompletableFuture<?> end() {
        CompletableFuture<Boolean> end = new CompletableFuture<>();
        request.permit().whenClosed(() -> end.complete(true));
        return end;
    }

    public Call call() {
        return request.call();
    }

    /** The size of all messages so far. Only the thread that sends them may ask. */
    public long sentBytes() {
        return sentBytes;
    }

    /** Waits for room. Returns false if the receiver has disconnected. */
    public boolean awaitRoom() throws InterruptedException {
        return request.awaitRoom();
    }
}
