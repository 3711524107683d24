package dev.plinth.server.state.origin;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.storage.InitialLogFiles;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.server.state.storage.OpenedLog;
import java.io.IOException;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Finds out and stores this member's {@link Origin}.
 *
 * <p>It is stored in a file beside the log, and not in the database. So no restore copies it and no
 * snapshot replaces it, whichever program makes them, and it stays right while etcd uses the
 * directory. A member without an origin refuses nobody, so a file that cannot be read or written
 * only causes a warning.
 */
public final class OriginStore {
    /** What the other members have said about their origins. */
    public interface Peers {
        /** Whether the member is connected, and has had the chance to name its origin. */
        boolean isHeard(long memberId);

        /** The member's origin; null if it is not heard, or its program has no origins. */
        @Nullable Origin originOf(long memberId);
    }

    private final MarkFile file;
    private final Supplier<Backend> database;
    private final Log log;
    private volatile Origin current = Origin.NONE;

    /** The database that will apply the log's first request next; null if none will. */
    private volatile @Nullable Backend databaseAtLogStart;

    /** The digest of the log's first request; 0 unless this process has applied it. */
    private volatile long firstRequest;

    /** Returns the origin of a replica's leader, if known. Null for the main store. */
    private volatile @Nullable Supplier<@Nullable Origin> leadersOrigin;

    /** Creates a store that has no origin, until one of the {@code begin} methods is called. */
    public OriginStore(MarkFile file, Supplier<Backend> database, Log log) {
        this.file = file;
        this.database = database;
        this.log = log;
    }

    /** Any thread. */
    public Origin current() {
        return current;
    }

    /**
     * Reads the origin at a start, or computes the base if no leader has written to the log yet.
     *
     * @param isFounder whether this start founds a cluster
     */
    public void begin(OpenedLog opened, boolean isFounder, KeyValueStore store, long authRevision) {
        long lastTerm =
                opened.entries().isEmpty()
                        ? opened.snapshotTerm()
                        : opened.entries().getLast().term();
        Backend backend = database.get();
        boolean hasAppliedNoRequest =
                backend.consistentIndex() == 0 || backend.consistentTerm() == InitialLogFiles.TERM;
        Origin stored = read();
        current = stored;
        // In the first two cases, a file stems from an earlier log in this directory.
        if (isFounder || (lastTerm == InitialLogFiles.TERM && hasAppliedNoRequest)) {
            set(new Origin(OriginDigests.ofState(store, authRevision), 0));
        } else if (lastTerm == 0 && backend.consistentIndex() == 0) {
            set(Origin.NONE);
        }
        if (current.base() != 0 && !current.isComplete() && hasAppliedNoRequest) {
            databaseAtLogStart = backend;
        }
    }

    /**
     * Like {@link #begin}, for the replica of a keyspace. Only a group that was restored on several
     * members at once gets an origin, because any other has one founder and a new cluster ID.
     */
    public void beginReplica(OpenedLog opened, int voters, KeyValueStore store, long authRevision) {
        if (voters > 1) {
            begin(opened, /* isFounder= */ false, store, authRevision);
        } else {
            current = read();
        }
    }

    /**
     * Lets the apply loop complete a replica's origin, because an idle replica has no timer that
     * could call {@link #complete}. Call this before the loops start.
     *
     * @param leaders returns the origin of the replica's leader; null if that is not known
     */
    public void completeWhileApplying(Supplier<@Nullable Origin> leaders) {
        leadersOrigin = leaders;
    }

    /** Whether the origin lacks its branch only because no request has been applied yet. */
    public boolean awaitsFirstRequest() {
        return databaseAtLogStart != null;
    }

    /**
     * Begins a new branch if a forced start has just changed the members. The member does not know
     * those that were added while it was behind, so it cannot refuse them as removed.
     */
    public void beginForcedBranch(OpenedLog opened, long wallMillis) {
        List<Entry> entries = opened.entries();
        if (entries.isEmpty()
                || entries.getLast().type() != EntryType.CONF_CHANGE
                || entries.getLast().index() <= database.get().consistentIndex()) {
            return;
        }
        long branch =
                OriginDigests.ofNumbers(
                        opened.metadata().memberId(), entries.getLast().index(), wallMillis);
        set(new Origin(current.base() == 0 ? Origin.OLDER_PROGRAM.base() : current.base(), branch));
    }

    /** The apply loop calls this with each request, before it applies it. */
    public void observeRequest(byte[] data, int offset, int length) {
        Backend expected = databaseAtLogStart;
        // After a leader's snapshot, this request is not the first.
        if (expected != null && expected.equals(database.get())) {
            firstRequest = OriginDigests.ofBytes(data, offset, length);
        }
        Supplier<@Nullable Origin> leaders = leadersOrigin;
        if (leaders != null && !current.isComplete()) {
            if (firstRequest != 0) {
                set(new Origin(current.base(), firstRequest));
            } else {
                takeFromLeader(leaders.get());
            }
        }
        if (expected != null) {
            databaseAtLogStart = null;
        }
    }

    private void takeFromLeader(@Nullable Origin leaders) {
        if (leaders != null && leaders.isComplete() && !leaders.conflictsWith(current)) {
            set(leaders);
        }
    }

    /**
     * Completes the origin if that is possible now. Call this from time to time.
     *
     * <p>A follower takes its leader's origin, because it has the leader's log. A leader never
     * takes a follower's, because that member may be the one that does not belong here.
     *
     * @param leaderId 0 if there is no leader
     * @param otherIds all other members
     */
    public synchronized void complete(
            long localId, long leaderId, List<Long> otherIds, Peers peers) {
        boolean leads = leaderId == localId;
        if (current.isComplete() || !(leads || peers.isHeard(leaderId))) {
            return;
        }
        Origin leaders = leads ? null : peers.originOf(leaderId);
        if (leaders != null && leaders.isComplete()) {
            takeFromLeader(leaders);
        } else if (firstRequest != 0) {
            set(new Origin(current.base(), firstRequest));
        } else if (leads
                && current.equals(Origin.NONE)
                && otherIds.stream().map(peers::originOf).allMatch(OriginStore::beganEarlier)) {
            // This is a constant, so two leaders that do the same at once cannot disagree.
            set(Origin.OLDER_PROGRAM);
        }
    }

    private static boolean beganEarlier(@Nullable Origin origin) {
        return Origin.NONE.equals(origin) || Origin.OLDER_PROGRAM.equals(origin);
    }

    private Origin read() {
        try {
            Origin stored = file.isSet() ? Origin.parse(file.text()) : null;
            return stored == null ? Origin.NONE : stored;
        } catch (IOException e) {
            log.warn("cannot read the origin of this member's log", "error", e.getMessage());
            return Origin.NONE;
        }
    }

    private void set(Origin origin) {
        if (origin.equals(current)) {
            return;
        }
        current = origin;
        try {
            file.set(origin.toString());
            if (origin.isComplete()) {
                log.info("recorded the origin of the log", "origin", origin.describe());
            }
        } catch (IOException e) {
            log.warn("cannot store the origin of this member's log", "error", e.getMessage());
        }
    }
}
