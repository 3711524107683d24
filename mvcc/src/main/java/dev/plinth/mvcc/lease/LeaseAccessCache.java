package dev.plinth.mvcc.lease;

import dev.plinth.mvcc.codec.ByteKey;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Remembers the last users who have passed the permission check for all keys of a lease, so that
 * their next check only needs the keys that were attached since. Guarded by the lessor's lock.
 */
final class LeaseAccessCache {
    /**
     * A lease remembers one further user for this many keys, so that its heap stays in proportion.
     */
    private static final int KEYS_PER_USER = 16;

    private static final int USERS_MAX = 64;

    /** The {@link #attachmentCount} at each user's last check, with the oldest check first. */
    private final SequencedMap<Object, Long> checks = new LinkedHashMap<>(2);

    private int usersMax = 1;

    /** The last attached keys, at least those since the oldest check. */
    private final List<ByteKey> attachedSinceCheck = new ArrayList<>(0);

    /** How many keys have been attached during the life of this object. */
    private long attachmentCount;

    /**
     * Notes a new key.
     *
     * @param keyCount how many keys the lease has now
     */
    void onKeyAttached(ByteKey key, int keyCount) {
        attachmentCount++;
        usersMax = Math.min(USERS_MAX, 1 + keyCount / KEYS_PER_USER);
        if (checks.isEmpty()) {
            return;
        }
        if (attachedSinceCheck.size() >= keyCount) {
            // Many of the listed keys have been detached again, so checking all current keys is now
            // less work than checking the list.
            forget();
        } else {
            attachedSinceCheck.add(key);
        }
    }

    private void forget() {
        checks.clear();
        attachedSinceCheck.clear();
    }

    long attachmentCount() {
        return attachmentCount;
    }

    /**
     * Returns the keys that must still be checked for the user {@code who}.
     *
     * @param all the lease's current keys. Those that are no longer attached need no check
     */
    Stream<ByteKey> uncheckedKeys(Object who, Set<ByteKey> all) {
        Long checked = checks.get(who);
        if (checked == null) {
            return all.stream();
        }
        int end = attachedSinceCheck.size();
        return attachedSinceCheck.subList(end - (int) (attachmentCount - checked), end).stream()
                .filter(all::contains);
    }

    /** Whether {@code who} has passed, and no key has been attached since. */
    boolean isFullyCheckedFor(Object who) {
        Long checked = checks.get(who);
        return checked != null && checked == attachmentCount;
    }

    /**
     * Remembers that {@code who} passed, unless keys were attached during the check.
     *
     * @param attachmentsBefore the result of {@link #attachmentCount()} when the check began
     */
    void recordPassedCheck(Object who, long attachmentsBefore) {
        if (attachmentCount != attachmentsBefore) {
            return;
        }
        checks.putLast(who, attachmentCount);
        while (checks.size() > usersMax) {
            checks.pollFirstEntry();
        }
        if (checks.size() == 1) {
            attachedSinceCheck.clear();
        }
    }
}
