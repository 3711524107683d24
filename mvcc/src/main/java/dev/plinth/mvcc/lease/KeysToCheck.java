package dev.plinth.mvcc.lease;

import java.util.List;

/**
 * The keys of a lease for which a user's permissions must still be checked. With auth enabled, a
 * user may only use a lease if they may write all its keys. After a successful check, pass this
 * object to {@link Lessor#passed}, so that the next check skips these keys.
 */
public final class KeysToCheck {
    private final List<byte[]> keys;

    /** The lease's record of who has passed the check. */
    final LeaseAccessCache accessCache;

    /**
     * How many keys had been attached to the lease when this list was made, by the cache's count. A
     * higher count later means that the list is incomplete.
     */
    final long attachmentCount;

    KeysToCheck(List<byte[]> keys, LeaseAccessCache accessCache) {
        this.keys = keys;
        this.accessCache = accessCache;
        this.attachmentCount = accessCache.attachmentCount();
    }

    /** The keys, in any order. */
    public List<byte[]> keys() {
        return keys;
    }
}
