package dev.plinth.server.backup.libraries;

import dev.plinth.server.backup.archive.S3Location.AccessKey;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import org.jspecify.annotations.Nullable;

/**
 * Caches a temporary S3 access key from a credentials service, and replaces it when half of its
 * remaining time is over. If the service fails then, the old key still works for the other half.
 */
final class RenewingAccessKeys implements AccessKeys {
    private static final long RENEWAL_INTERVAL_SECONDS_MIN = 10;

    /**
     * The longest time between two renewals. It also limits how long a slow clock or a revoked key
     * can stop the backup.
     */
    private static final long RENEWAL_INTERVAL_SECONDS_MAX = 600;

    /** A key from a service, and the time at which it expires. */
    record ExpiringKey(AccessKey key, Instant expiresAt) {}

    /** Asks the service. */
    interface Source {
        ExpiringKey fetch() throws IOException;
    }

    private final Source source;
    private final InstantSource clock;
    private @Nullable ExpiringKey cached;
    private Instant lastAskedAt = Instant.MIN;
    private Instant renewAt = Instant.MIN;

    RenewingAccessKeys(Source source, InstantSource clock) {
        this.source = source;
        this.clock = clock;
    }

    @Override
    public synchronized AccessKey current() throws IOException {
        Instant now = clock.instant();
        // The last condition renews the key if the clock was set back.
        if (cached != null && now.isBefore(renewAt) && !now.isBefore(lastAskedAt)) {
            return cached.key();
        }
        try {
            cached = source.fetch();
        } catch (IOException e) {
            // Keep using the old key until it expires.
            if (cached == null || !now.isBefore(cached.expiresAt())) {
                throw e;
            }
        }
        long half = Duration.between(now, cached.expiresAt()).toSeconds() / 2;
        lastAskedAt = now;
        renewAt =
                now.plusSeconds(
                        Math.clamp(
                                half, RENEWAL_INTERVAL_SECONDS_MIN, RENEWAL_INTERVAL_SECONDS_MAX));
        return cached.key();
    }
}
