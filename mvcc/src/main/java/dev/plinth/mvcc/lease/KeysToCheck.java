package dev.plinth.mvcc.lease;

import java.util.List;

/** Keys of a lease that must be checked before someone may use the lease. */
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
