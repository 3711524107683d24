package dev.plinth.server.state.auth;

import at.favre.lib.crypto.bcrypt.BCrypt;
import at.favre.lib.crypto.bcrypt.IllegalBCryptFormatException;
import at.favre.lib.crypto.bcrypt.LongPasswordStrategies;
import dev.plinth.server.state.result.RefusedException;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.util.Base64;
import java.util.concurrent.Executor;

/**
 * Hashes and checks passwords. This is slow on purpose, so call it on a thread that may be busy for
 * a while. Hash a password before its request goes into the log: if members hashed it when applying
 * the entry, each would choose a different salt. Only entries from members older than 3.5 are still
 * hashed when they are applied.
 */
public final class Passwords {
    static final int PASSWORD_BYTES_MAX = 72;
    private static final int COST_MIN = 4;
    private static final int COST_MAX = 31;
    private static final int COST_DEFAULT = 10;

    /**
     * The highest bcrypt cost that is checked on shared threads. Such a check takes about a second,
     * and each higher cost doubles that.
     */
    private static final int SHARED_COST_MAX = 14;

    private final int cost;
    private final int checkedCostMax;
    private final SecureRandom random;
    private final Executor threads;

    /**
     * @param cost logarithm of the number of rounds, 4 to 31; any other number means 10
     * @param threads a few platform threads for this work; rejects tasks if too many are waiting
     */
    public Passwords(long cost, SecureRandom random, Executor threads) {
        this(cost, /* checkedCostMax= */ COST_MAX, random, threads);
    }

    /**
     * Creates an instance for a keyspace, which shares its threads with other keyspaces. Clients
     * can store hashes of any cost, and nothing interrupts a check. So a hash whose cost exceeds
     * both {@code cost} and {@link #SHARED_COST_MAX} is not checked, and matches no password.
     */
    public static Passwords onSharedThreads(long cost, SecureRandom random, Executor threads) {
        return new Passwords(cost, SHARED_COST_MAX, random, threads);
    }

    private Passwords(long cost, int checkedCostMax, SecureRandom random, Executor threads) {
        this.threads = threads;
        this.cost = cost >= COST_MIN && cost <= COST_MAX ? (int) cost : COST_DEFAULT;
        this.checkedCostMax = Math.max(this.cost, checkedCostMax);
        this.random = random;
    }

    /** The threads for work on passwords and signatures. */
    public Executor threads() {
        return threads;
    }

    /** The hash in the format for requests: base64 of the bcrypt string. */
    public String hash(String password) throws RefusedException {
        byte[] bytes = password.getBytes(StandardCharsets.UTF_8);
        if (bytes.length > PASSWORD_BYTES_MAX) {
            throw RefusedException.withUnknownStatus("bcrypt: password length exceeds 72 bytes");
        }
        byte[] hash =
                BCrypt.with(BCrypt.Version.VERSION_2A, random, LongPasswordStrategies.none())
                        .hash(cost, bytes);
        return Base64.getEncoder().encodeToString(hash);
    }

    /**
     * Whether the password matches this bcrypt hash. Clients may store any bytes as a hash, and no
     * password matches an invalid one.
     */
    boolean matches(String password, byte[] hash) {
        byte[] bytes = password.getBytes(StandardCharsets.UTF_8);
        try {
            return bytes.length <= PASSWORD_BYTES_MAX
                    && BCrypt.Version.VERSION_2A.parser.parse(hash).cost <= checkedCostMax
                    && BCrypt.verifyer().verify(bytes, hash).verified;
        } catch (IllegalArgumentException | IllegalBCryptFormatException _) {
            return false;
        }
    }
}
