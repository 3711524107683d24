package dev.plinth.server.tls;

import io.netty.channel.Channel;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** Counts how the TLS handshakes of a listener have ended. Any thread. */
public final class HandshakeCounts {
    /**
     * The counts at one moment.
     *
     * @param open how many accepted connections are still open
     * @param lastFailure why the last handshake has failed; null if none has
     */
    public record Snapshot(long accepted, long open, @Nullable String lastFailure) {
        public static final Snapshot NONE = new Snapshot(0, 0, null);
    }

    private final AtomicLong accepted = new AtomicLong();
    private final AtomicLong open = new AtomicLong();
    private volatile @Nullable String lastFailure;

    void recordAccepted(Channel connection) {
        accepted.incrementAndGet();
        open.incrementAndGet();
        var _ = connection.closeFuture().addListener(_ -> open.decrementAndGet());
    }

    void recordFailure(String reason) {
        lastFailure = reason;
    }

    Snapshot snapshot() {
        return new Snapshot(accepted.get(), open.get(), lastFailure);
    }
}
