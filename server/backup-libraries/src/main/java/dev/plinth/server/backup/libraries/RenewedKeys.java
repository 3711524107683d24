package dev.plinth.server.backup.libraries;

import dev.plinth.server.backup.archive.S3Location.GivenKey;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import org.jspecify.annotations.Nullable;

/**
 * Caches a temporary S3 access key, and replaces it when half of its remaining time is over. That
 * leaves the other half to outlast a failure of the service.
 */
final class RenewedKeys implements AccessKeys {
    private static final long PAUSE_SECONDS_MIN = 10;

    /**
     * The longest time between two renewals. It also limits how long a slow clock or a revoked key
     * can stop the backup.
     */
    private static final long PAUSE_SECONDS_MAX = 600;

    /** A key from a service, and the time at which it expires. */
    record Expiring(GivenKey key, Instant end) {}

    /** Asks the service. */
    interface Source {
        Expiring fetch() throws IOException;
    }

    private final Source source;
    private final InstantSource clock;
    private @Nullable Expiring held;
    private Instant lastAskedAt = Instant.MIN;
    private Instant renewAt = Instant.MIN;

    RenewedKeys(Source source, InstantSource clock) {
        this.source = source;
        this.clock = clock;
    }

    @Override
    public synchronized GivenKey current() throws IOException {
        Instant now = clock.instant();
        // The last condition renews the key if the clock was set back.
        if (held != null && now.isBefore(renewAt) && !now.isBefore(lastAskedAt)) {
            return held.key();
        }
        try {
            held = source.fetch();
        } catch (IOException e) {
            // Keep using the old key until it expires.
            if (held == null || !now.isBefore(held.end())) {
                throw e;
            }
        }
        long half = Duration.between(now, held.end()).toSeconds() / 2;
        lastAskedAt = now;
        renewAt = now.plusSeconds(Math.clamp(half, PAUSE_SECONDS_MIN, PAUSE_SECONDS_MAX));
        return held.key();
    }
}
