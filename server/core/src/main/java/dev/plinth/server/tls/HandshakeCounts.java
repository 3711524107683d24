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
     * @param lastFailure the last handshake that has failed; null if none has
     */
    public record Snapshot(long accepted, long open, @Nullable Failure lastFailure) {
        public static final Snapshot NONE = new Snapshot(0, 0, null);
    }

    /**
     * A failed handshake.
     *
     * @param isTentative whether the client's next attempt gets another TLS engine, and may succeed
     */
    public record Failure(String reason, boolean isTentative) {}

    private final AtomicLong accepted = new AtomicLong();
    private final AtomicLong open = new AtomicLong();
    private volatile @Nullable Failure lastFailure;

    void recordAccepted(Channel connection) {
        accepted.incrementAndGet();
        open.incrementAndGet();
        var _ = connection.closeFuture().addListener(_ -> open.decrementAndGet());
    }

    void recordFailure(String reason, boolean isTentative) {
        lastFailure = new Failure(reason, isTentative);
    }

    Snapshot snapshot() {
        return new Snapshot(accepted.get(), open.get(), lastFailure);
    }
}
