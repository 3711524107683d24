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
     * How many attachments the cache had counted when this list was made. A higher count later
     * means that the list is incomplete.
     */
    final long attachments;

    KeysToCheck(List<byte[]> keys, LeaseAccessCache accessCache) {
        this.keys = keys;
        this.accessCache = accessCache;
        this.attachments = accessCache.attachments();
    }

    /** The keys, in any order. */
    public List<byte[]> keys() {
        return keys;
    }
}
