package dev.plinth.mvcc.lease;

import dev.plinth.mvcc.codec.ByteKey;
import java.util.HashMap;
import java.util.Map;

/**
 * Records which key is attached to which lease, for the {@link Lessor}. A key is in the set of a
 * lease exactly if {@code leaseOfKey} names that lease. Guarded by the lessor's lock.
 */
final class AttachedKeys {
    private final Map<ByteKey, Lease> leaseOfKey = new HashMap<>();

    /**
     * Attaches a key that has no other lease. Returns false if it was attached to this one already.
     * The array is not copied, so do not change it afterwards.
     */
    boolean attach(Lease lease, byte[] key) {
        ByteKey mapKey = new ByteKey(key);
        Lease previousLease = leaseOfKey.put(mapKey, lease);
        if (previousLease != null && previousLease.id != lease.id) {
            throw new IllegalStateException(
                    "cannot attach a key to lease %x: it is still attached to lease %x"
                            .formatted(lease.id, previousLease.id));
        }
        if (lease.keys.add(mapKey)) {
            lease.keysChanged(key.length);
            if (lease.accessCache != null) {
                // The next permission check for this lease must include the new key.
                lease.accessCache.onKeyAttached(mapKey, lease.keys.size());
            }
        }
        return previousLease == null;
    }

    /** Detaches a key. Returns false if it was not attached to this lease. */
    boolean detach(Lease lease, byte[] key) {
        ByteKey mapKey = new ByteKey(key);
        if (!lease.keys.remove(mapKey)) {
            return false;
        }
        leaseOfKey.remove(mapKey);
        lease.keysChanged(-key.length);
        return true;
    }

    /** The lease that a key is attached to; 0 if there is none. */
    long leaseOf(byte[] key) {
        Lease lease = leaseOfKey.isEmpty() ? null : leaseOfKey.get(new ByteKey(key));
        return lease == null ? 0 : lease.id;
    }

    boolean isEmpty() {
        return leaseOfKey.isEmpty();
    }

    /**
     * Forgets all keys. Call this only when all leases are dropped too, because it does not clear
     * their own sets of keys.
     */
    void clear() {
        leaseOfKey.clear();
    }
}
