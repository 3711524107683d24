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
    private @Nullable Object passed;

    private final List<ByteKey> attachedSince = new ArrayList<>(0);

    /** How many keys have been attached during the life of this object. */
    private long attachments;

    /**
     * Notes a new key.
     *
     * @param keys how many keys the lease has now
     */
    void attached(ByteKey key, int keys) {
        attachments++;
        if (passed == null) {
            return;
        }
        if (attachedSince.size() >= keys) {
            // Many of the listed keys have been detached again, so checking all current keys is now
            // less work than checking the list.
            forget();
        } else {
            attachedSince.add(key);
        }
    }

    private void forget() {
        passed = null;
        attachedSince.clear();
    }

    long attachments() {
        return attachments;
    }

    /**
     * Returns the keys that must still be checked for the user {@code who}.
     *
     * @param all the lease's current keys. Those that are no longer attached need no check
     */
    Stream<ByteKey> uncheckedKeys(Object who, Set<ByteKey> all) {
        return who.equals(passed) ? attachedSince.stream().filter(all::contains) : all.stream();
    }

    /** Whether {@code who} has passed, and no key has been attached since. */
    boolean covers(Object who) {
        return attachedSince.isEmpty() && who.equals(passed);
    }

    /**
     * Remembers that {@code who} passed, unless keys were attached during the check.
     *
     * @param attachmentsBefore the result of {@link #attachments()} when the check began
     */
    void pass(Object who, long attachmentsBefore) {
        if (attachments == attachmentsBefore) {
            forget();
            passed = who;
        }
    }
}
