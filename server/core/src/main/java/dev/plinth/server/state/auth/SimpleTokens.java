package dev.plinth.server.state.auth;

import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.Clock;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.random.RandomGenerator;

/**
 * etcd's token type {@code simple}: tokens that identify a user as long as they are in use. They
 * consist of sixteen letters, a dot, and the log index at which they were created. Every member
 * creates the same tokens from the log, but each one expires them based on their use at that
 * member. Any thread may use this class.
 */
public final class SimpleTokens implements Tokens {
    private static final int LETTERS = 16;

    /** The estimated heap for one remembered token. */
    private static final long TOKEN_BYTES = 160;

    private static final String ALPHABET = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

    /** What all tokens of a user share, so that they can be revoked without a search. */
    private static final class Owner {
        final String user;
        volatile boolean isRevoked;

        Owner(String user) {
            this.user = user;
        }
    }

    private record Entry(Owner owner, long expiresNanos) {
        boolean isValid(long nowNanos) {
            return !owner.isRevoked && expiresNanos - nowNanos > 0;
        }
    }

    private final long ttlNanos;
    private final Clock clock;
    private final RandomGenerator random;
    private final Map<String, Entry> entriesByToken = new ConcurrentHashMap<>();
    private final Map<String, Owner> ownersByUser = new ConcurrentHashMap<>();

    /**
     * @param random must be unpredictable
     */
    public SimpleTokens(long ttlNanos, Clock clock, RandomGenerator random) {
        this.ttlNanos = ttlNanos;
        this.clock = clock;
        this.random = random;
    }

    /** The letters of a new token. */
    @Override
    public String newPrefix() {
        StringBuilder letters = new StringBuilder(LETTERS);
        for (int i = 0; i < LETTERS; i++) {
            letters.append(ALPHABET.charAt(random.nextInt(ALPHABET.length())));
        }
        return letters.toString();
    }

    /**
     * The log index of the entry that has created the token. That is one more than the number after
     * the dot, which is the index before that entry. -1 if the text does not have this format.
     */
    @Override
    public long requiredIndex(String token) {
        int dot = token.indexOf('.');
        if (dot < 0 || token.indexOf('.', dot + 1) >= 0) {
            return -1;
        }
        try {
            long before = Long.parseUnsignedLong(token.substring(dot + 1));
            return before < 0 ? -1 : before + 1;
        } catch (NumberFormatException e) {
            return -1;
        }
    }

    @Override
    public String assign(String prefix, String user, long index) {
        String token = prefix + "." + Long.toUnsignedString(index);
        Owner owner = ownersByUser.computeIfAbsent(user, Owner::new);
        entriesByToken.put(token, new Entry(owner, clock.monotonicNanos() + ttlNanos));
        return token;
    }

    /**
     * Returns the token from {@link #assign} unchanged, because a simple token needs no signing.
     */
    @Override
    public String complete(String assigned, String user, long authRevision) {
        return assigned;
    }

    /**
     * The token's user. This also restarts the token's lifetime, unless the token was removed in
     * the meantime.
     */
    @Override
    public Caller callerOf(String token, long authRevision) throws RefusedException {
        long now = clock.monotonicNanos();
        Entry entry = entriesByToken.get(token);
        if (entry == null || !entry.isValid(now)) {
            throw RefusedException.of(EtcdError.INVALID_AUTH_TOKEN);
        }
        entriesByToken.replace(token, entry, new Entry(entry.owner(), now + ttlNanos));
        return new Caller(entry.owner().user, authRevision);
    }

    @Override
    public void forgetUser(String user) {
        Owner owner = ownersByUser.remove(user);
        if (owner != null) {
            owner.isRevoked = true; // removeExpired frees the tokens
        }
    }

    @Override
    public void forgetAll() {
        entriesByToken.clear();
        ownersByUser.clear();
    }

    @Override
    public long heapBytes() {
        return TOKEN_BYTES * entriesByToken.size();
    }

    @Override
    public void removeExpired() {
        long now = clock.monotonicNanos();
        entriesByToken.values().removeIf(entry -> !entry.isValid(now));
    }
}
