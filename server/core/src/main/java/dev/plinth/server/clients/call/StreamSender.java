package dev.plinth.server.clients.call;

import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.rpc.Call;
import java.util.concurrent.CompletableFuture;

/**
 * Sends a server stream as fast as the receiver accepts it. The thread that uses it must be allowed
 * to block.
 *
 * <p>{@link #send} waits for <em>room</em>, which means that the call has little unsent data. To
 * avoid holding a large message during that wait, call {@link #awaitRoom} before creating it.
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
     * Sends a message without waiting for room. Use this while holding a turn of the scheduler,
     * because a turn must not be held during a wait for the client.
     */
    public void sendAtOnce(EncodedResponse response) {
        sentBytes += response.size();
        request.call().sendMessage(response);
    }

    /**
     * Returns a future that completes at the end of the call, when no message waits for the
     * receiver any more. Call this at most once.
     */
    CompletableFuture<?> whenCallEnds() {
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
