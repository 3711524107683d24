package dev.plinth.server.replication.versions;

import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.PeerPrograms;
import dev.plinth.server.state.apply.QuotaSwitch;
import java.util.function.Consumer;

/**
 * Keeps an etcd that has replaced a member from executing the entries that prefix quotas have
 * refused. The etcd gets no entries until the quotas are off and this member has dropped its log up
 * to there. It then needs a snapshot, which also undoes what it has executed from its own log.
 *
 * <p>The cluster may need the etcd to commit the row that switches the quotas off. So the entries
 * are withheld only for a limited time. Thread-safe.
 */
final class RefusedEntryGuard {
    /** How many checks the entries are withheld at most. There are two in a second. */
    private static final int CHECKS_MAX = 20;

    private final QuotaSwitch quotaSwitch;
    private final PeerPrograms programs;
    private final Consumer<Runnable> dropLog;
    private final Log log;

    /** The checks since an etcd has appeared. Guarded by this. */
    private int checks;

    /**
     * @param dropLog tries to drop all applied entries, and runs its argument if it has. It must
     *     not block
     */
    RefusedEntryGuard(
            QuotaSwitch quotaSwitch, PeerPrograms programs, Consumer<Runnable> dropLog, Log log) {
        this.quotaSwitch = quotaSwitch;
        this.programs = programs;
        this.dropLog = dropLog;
        this.log = log;
    }

    /** Call this at each contact with an etcd, before its messages reach raft. */
    synchronized void onEtcd() {
        programs.withholdEntriesFromEtcd(quotaSwitch.mayLogHaveRefusal() && checks < CHECKS_MAX);
    }

    /** Does the next step. */
    synchronized void check(boolean hasEtcd) {
        if (!hasEtcd || !quotaSwitch.mayLogHaveRefusal()) {
            checks = 0;
            return;
        }
        if (++checks == CHECKS_MAX) {
            log.warn(
                    "the prefix quotas are not off yet, so etcd may execute writes that they have"
                            + " refused",
                    "remedy",
                    "compare the members' keys with plinth ctl doctor");
        }
        onEtcd();
        if (quotaSwitch.isOff() && !quotaSwitch.isPresumed()) {
            dropLog.accept(this::onDropped);
        }
    }

    private synchronized void onDropped() {
        quotaSwitch.noteLogDropped();
        onEtcd();
    }
}
