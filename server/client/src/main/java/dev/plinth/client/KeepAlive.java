package dev.plinth.client;

import dev.plinth.client.engine.LeaseListener;
import dev.plinth.client.engine.LeaseRenewer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/**
 * Renews a lease until you close it or the lease is lost. Several keep-alives of the same lease
 * share the renewals. Any thread may use it.
 */
public final class KeepAlive implements AutoCloseable {
    private final LeaseRenewer renewer;
    private final long lease;
    private final CompletableFuture<LossReason> lost = new CompletableFuture<>();
    private final LeaseListener listener = why -> lose(LossReason.of(why));

    KeepAlive(LeaseRenewer renewer, long lease) {
        this.renewer = renewer;
        this.lease = lease;
    }

    /** Starts renewing. The first response must arrive within the time limit. */
    KeepAlive start(Duration firstResponseTimeout) {
        renewer.startRenewing(lease, firstResponseTimeout.toNanos(), listener);
        return this;
    }

    /** The id of the lease. */
    public long lease() {
        return lease;
    }

    /**
     * Returns a future that completes when the lease is no longer kept alive, for example because
     * no server has confirmed it within its time to live. Dependent stages run on a virtual thread
     * of the client, or on the thread that calls {@link #close}.
     */
    public CompletableFuture<LossReason> lost() {
        return lost.copy();
    }

    /**
     * Registers a callback for the end of the keep-alive. It runs at once if the keep-alive has
     * already ended.
     */
    public void onLost(Consumer<LossReason> callback) {
        var _ = lost.thenAccept(callback);
    }

    /** Whether the lease is still kept alive, as far as this client knows. */
    public boolean isAlive() {
        return !lost.isDone();
    }

    private void lose(LossReason why) {
        lost.complete(why);
    }

    /** Stops renewing. Unless another keep-alive renews the lease, it expires. */
    @Override
    public void close() {
        renewer.stopRenewing(lease, listener);
        lose(LossReason.CLOSED);
    }
}
