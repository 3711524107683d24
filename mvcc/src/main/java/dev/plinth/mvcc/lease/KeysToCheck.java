package dev.plinth.mvcc.lease;

import java.util.List;

/**
 * The keys of a lease for which a user's permissions must still be checked. With auth enabled, a
 * user may only use a lease if they may write all its keys. After a successful check, pass this
 * object to {@link Lessor#passed}, so that the next check skips these keys.
 */
public final class KeysToCheck {
    private final List<byte[]> keys;
    final LeaseAccessCache review;

    /** Tells whether keys were attached after this list was made. */
    final long attachments;

    KeysToCheck(List<byte[]> keys, LeaseAccessCache review) {
        this.keys = keys;
        this.review = review;
        this.attachments = review.attachments();
    }

    /** The keys, in any order. */
    public List<byte[]> keys() {
        return keys;
    }
}
