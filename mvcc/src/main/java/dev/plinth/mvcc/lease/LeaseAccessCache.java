package dev.plinth.mvcc.lease;

import dev.plinth.mvcc.codec.ByteKey;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Remembers the last user who has passed the permission check for all keys of a lease, so that the
 * next check only needs the keys that were attached since. Guarded by the lessor's lock.
 */
final class LeaseAccessCache {
    /** Who passed the last check; null if no one is remembered. */
    private @Nullable Object authorizedUser;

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
        if (authorizedUser == null) {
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
        authorizedUser = null;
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
        return who.equals(authorizedUser)
                ? attachedSinceCheck.stream().filter(all::contains)
                : all.stream();
    }

    /** Whether {@code who} has passed, and no key has been attached since. */
    boolean isFullyCheckedFor(Object who) {
        return attachedSinceCheck.isEmpty() && who.equals(authorizedUser);
    }

    /**
     * Remembers that {@code who} passed, unless keys were attached during the check.
     *
     * @param attachmentsBefore the result of {@link #attachmentCount()} when the check began
     */
    void recordPassedCheck(Object who, long attachmentsBefore) {
        if (attachmentCount == attachmentsBefore) {
            forget();
            authorizedUser = who;
        }
    }
}
