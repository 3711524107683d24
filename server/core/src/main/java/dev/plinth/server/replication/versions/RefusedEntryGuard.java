package dev.plinth.server.replication.versions;

import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.PeerPrograms;
import dev.plinth.server.state.apply.QuotaSwitch;
import dev.plinth.server.state.storage.DirectoryFence;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;

/**
 * Keeps etcd from executing the entries that prefix quotas have refused. It could get them in two
 * ways:
 *
 * <ul>
 *   <li>From this member's files. So a mark keeps etcd from starting on them, until the quotas have
 *       ended and a snapshot has replaced those entries.
 *   <li>From this member as its leader. So an etcd gets no entries and no vote until the quotas
 *       have ended and this member has dropped its log up to there. The etcd then needs a snapshot.
 *       If the cluster cannot switch the quotas off without the etcd, it waits for the operator.
 * </ul>
 *
 * <p>Thread-safe.
 */
public final class RefusedEntryGuard {
    /** After how many checks a warning says that an etcd waits. There are two in a second. */
    private static final int CHECKS_BEFORE_WARNING = 20;

    private final QuotaSwitch quotaSwitch;
    private final PeerPrograms programs;
    private final Consumer<LongConsumer> dropLog;
    private final LongSupplier snapshotIndex;
    private final DirectoryFence fence;
    private final Log log;

    /** Whether the mark is that of an earlier process, which may have stored refused entries. */
    private volatile boolean isMarkInherited;

    /** The checks since an etcd has begun to wait. Guarded by this. */
    private int checks;

    /**
     * @param dropLog tries to drop all applied entries and to take a snapshot, and then gives its
     *     argument the index of the last one. It must not block
     * @param snapshotIndex the index of the newest snapshot from which a start would begin
     */
    public RefusedEntryGuard(
            QuotaSwitch quotaSwitch,
            PeerPrograms programs,
            Consumer<LongConsumer> dropLog,
            LongSupplier snapshotIndex,
            DirectoryFence fence,
            Log log) {
        this.quotaSwitch = quotaSwitch;
        this.programs = programs;
        this.dropLog = dropLog;
        this.snapshotIndex = snapshotIndex;
        this.fence = fence;
        this.log = log;
    }

    /**
     * Begins to maintain the mark. Call this before the member applies entries or meets others.
     *
     * @param appliedIndex the last entry whose effects are in the database
     */
    public void begin(boolean hasQuotas, long appliedIndex) {
        isMarkInherited = fence.hadAtStart(DirectoryFence.Reason.PREFIX_QUOTAS);
        if (isMarkInherited) {
            quotaSwitch.presumeRefusalsUpTo(appliedIndex);
        }
        boolean _ = quotaSwitch.noteQuotas(hasQuotas, appliedIndex);
        quotaSwitch.onEnforcement(fence::reconcileInBackground);
        fence.keepWhile(
                DirectoryFence.Reason.PREFIX_QUOTAS,
                () -> isMarkInherited || quotaSwitch.mayRefuseAfter(snapshotIndex.getAsLong()));
    }

    /** Call this at each contact with an etcd, before its messages reach raft. */
    synchronized void onEtcd() {
        programs.withholdEntriesFromEtcd(quotaSwitch.mayLogHaveRefusal());
    }

    /**
     * Does the next step.
     *
     * @param isCaughtUp whether the member has applied all entries of earlier processes
     */
    synchronized void check(boolean hasEtcd, boolean isCaughtUp) {
        boolean isEtcdWaiting = hasEtcd && quotaSwitch.mayLogHaveRefusal();
        if (hasEtcd) {
            onEtcd();
        }
        checks = isEtcdWaiting ? checks + 1 : 0;
        if (checks == CHECKS_BEFORE_WARNING) {
            log.warn(
                    "etcd gets no entries until the prefix quotas are off, and that needs a quorum"
                            + " of members that run Plinth",
                    "remedy",
                    "start the members that are down, or run Plinth in place of the etcd");
        }
        if (isEtcdWaiting && quotaSwitch.hasEnforcementEndedForAll()) {
            dropLog.accept(this::onDropped);
        } else if (isMarkInherited && isCaughtUp) {
            releaseInheritedMark();
        }
        fence.reconcileInBackground();
    }

    /** The earlier process may have stopped between the end of the quotas and its snapshot. */
    private void releaseInheritedMark() {
        if (quotaSwitch.hasEnforcementEndedForAll()
                && quotaSwitch.mayRefuseAfter(snapshotIndex.getAsLong())) {
            dropLog.accept(this::onDropped);
        } else {
            isMarkInherited = false;
        }
    }

    private synchronized void onDropped(long index) {
        quotaSwitch.noteLogDropped(index);
        onEtcd();
    }
}
