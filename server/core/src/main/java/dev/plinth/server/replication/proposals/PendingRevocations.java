package dev.plinth.server.replication.proposals;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.WireFormat;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The revocations of leases that a leader has appended and not applied yet. A follower may already
 * have acknowledged such a revocation to its client, so the leader must not renew that lease.
 * Renewals of other leases need not wait.
 *
 * <p>Only the raft loop updates this object. An entry that is no revocation costs it just one
 * comparison.
 */
public final class PendingRevocations {
    /**
     * The protobuf tag of a revocation. etcd and Plinth both write this field before the request's
     * header, so the tag is the entry's first byte.
     */
    private static final byte REVOCATION_TAG =
            InternalRaftRequest.LEASE_REVOKE_FIELD_NUMBER << 3
                    | WireFormat.WIRETYPE_LENGTH_DELIMITED;

    private final Map<Long, Long> indexOfLease = new ConcurrentHashMap<>();

    /** The index of the last entry that revokes the lease; 0 if none is pending. Any thread. */
    public long indexOf(long lease) {
        return indexOfLease.getOrDefault(lease, 0L);
    }

    /** Records the revocations among entries that have entered the log. */
    public void appended(List<Entry> entries) {
        for (int i = 0; i < entries.size(); i++) {
            Entry entry = entries.get(i);
            if (entry.dataLength() > 0
                    && entry.dataArray()[entry.dataOffset()] == REVOCATION_TAG
                    && entry.type() == EntryType.NORMAL) {
                add(entry);
            }
        }
    }

    private void add(Entry entry) {
        try {
            InternalRaftRequest request =
                    InternalRaftRequest.parser()
                            .parseFrom(entry.dataArray(), entry.dataOffset(), entry.dataLength());
            indexOfLease.put(request.getLeaseRevoke().getID(), entry.index());
        } catch (InvalidProtocolBufferException _) {
            // Then it revokes nothing. The apply loop reports it.
        }
    }

    public void forgetUpTo(long index) {
        if (!indexOfLease.isEmpty()) {
            indexOfLease.values().removeIf(pending -> pending <= index);
        }
    }
}
