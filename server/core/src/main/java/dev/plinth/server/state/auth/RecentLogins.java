package dev.plinth.server.state.auth;

import com.google.common.hash.HashCode;
import com.google.common.hash.Hashing;
import dev.plinth.walio.io.Clock;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BiPredicate;

/**
 * Lets a successful check of a password count for the equal logins of the next seconds.
 *
 * <p>When etcd's Go client finds its token invalid, as after a restart, each of its calls logs in
 * until one login has ended. If logins take long, new calls keep starting more of them, and the
 * client never recovers. A wrong password always costs a full check. Any thread may use this class.
 */
public final class RecentLogins {
    static final long LIFETIME_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Clock clock;

    /**
     * The times of the successful checks, the oldest first. Each key is a digest of the password
     * and of the stored hash, which has a salt and changes with the password. Guarded by this.
     */
    private final SequencedMap<HashCode, Long> checkedNanos = new LinkedHashMap<>();

    public RecentLogins(Clock clock) {
        this.clock = clock;
    }

    /** Whether the password matches the hash. Runs the check unless it has just succeeded. */
    boolean matches(String password, byte[] hash, BiPredicate<String, byte[]> check) {
        HashCode digest =
                Hashing.sha256()
                        .newHasher()
                        .putInt(hash.length)
                        .putBytes(hash)
                        .putString(password, StandardCharsets.UTF_8)
                        .hash();
        if (isRecent(digest)) {
            return true;
        }
        boolean isCorrect = check.test(password, hash);
        if (isCorrect) {
            add(digest);
        }
        return isCorrect;
    }

    private synchronized boolean isRecent(HashCode digest) {
        long now = clock.monotonicNanos();
        while (!checkedNanos.isEmpty()
                && now - checkedNanos.firstEntry().getValue() >= LIFETIME_NANOS) {
            checkedNanos.pollFirstEntry();
        }
        return checkedNanos.containsKey(digest);
    }

    private synchronized void add(HashCode digest) {
        checkedNanos.putLast(digest, clock.monotonicNanos());
    }
}
