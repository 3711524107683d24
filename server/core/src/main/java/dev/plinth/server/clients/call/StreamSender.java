package dev.plinth.server.clients.call;

import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.rpc.Call;
import java.util.concurrent.CompletableFuture;

/**
 * Sends a server stream as fast as the receiver accepts it. For a thread that is allowed to block.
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

    /** Sends a message without waiting, for a sender that holds a turn. */
    public void sendAtOnce(EncodedResponse response) {
        sentBytes += response.size();
        request.call().sendMessage(response);
    }

    /** Completes at the end of the call, when nothing waits for the receiver. Ask only once. */
    CompletableFuture<?> end() {
        CompletableFuture<Boolean> end = new CompletableFuture<>();
        request.permit().whenClosed(() -> end.complete(true));
        return end;
    }

    public Call call() {
        return request.call();
    }

    /** The size of all messages so far. For the thread that sends them. */
    public long sentBytes() {
        return sentBytes;
    }

    /** Waits for room. Returns false if the receiver has disconnected. */
    public boolean awaitRoom() throws InterruptedException {
        return request.awaitRoom();
    }
}
