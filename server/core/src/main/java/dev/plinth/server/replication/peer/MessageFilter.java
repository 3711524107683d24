package dev.plinth.server.replication.peer;

import dev.plinth.raft.Message;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.PeerPrograms;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.origin.Origin;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * Rejects messages from removed members, and messages for other members. It also tells the
 * transport whether to keep out members that run older software or have another log. Any thread.
 */
public final class MessageFilter {
    /** A refused member dials again many times a second, for as long as it runs. */
    static final int REFUSALS_PER_WARNING = 600;

    private final long localId;
    private final Log log;
    private final PeerPrograms programs = new PeerPrograms();
    private volatile Set<Long> removed = Set.of();
    private volatile BooleanSupplier refusesOlder = () -> false;
    private volatile Supplier<Origin> localOrigin = () -> Origin.NONE;

    // Guarded by this.
    private Origin lastRefusedOrigin = Origin.NONE;
    private long refusals;

    public MessageFilter(long localId, Log log) {
        this.localId = localId;
        this.log = log.with("local-member-id", MemberIds.text(localId));
    }

    /** What the members that were let in run. */
    public PeerPrograms programs() {
        return programs;
    }

    public void setRemoved(Set<Long> ids) {
        removed = ids;
    }

    public Set<Long> removed() {
        return removed;
    }

    public boolean isRemoved(long id) {
        return removed.contains(id);
    }

    void refuseOlderMembersWhile(BooleanSupplier condition) {
        refusesOlder = condition;
    }

    /** Whether members that run etcd or Plinth up to 0.4.0 are kept out. */
    public boolean refusesOlderMembers() {
        return refusesOlder.getAsBoolean();
    }

    public void compareOriginsWith(Supplier<Origin> origin) {
        localOrigin = origin;
    }

    /** Whether a member is kept out because it has another log. Warns from time to time. */
    public boolean refusesOrigin(long memberId, Origin origin) {
        Origin local = localOrigin.get();
        // A member that a forced start has removed must learn that, so that it stops.
        if (!local.conflictsWith(origin)
                || (isRemoved(memberId) && !local.beganOtherwiseThan(origin))) {
            return false;
        }
        warnOfOrigin(memberId, origin, local);
        return true;
    }

    private synchronized void warnOfOrigin(long memberId, Origin origin, Origin local) {
        refusals = origin.equals(lastRefusedOrigin) ? refusals + 1 : 0;
        lastRefusedOrigin = origin;
        if (refusals % REFUSALS_PER_WARNING != 0) {
            return;
        }
        log.warn(
                "refusing a member whose data has another origin",
                "remote-peer-id",
                MemberIds.text(memberId),
                "remote-origin",
                origin.describe(),
                "local-origin",
                local.describe(),
                "remedy",
                "one of the two has an old directory, was restored from another state, or was not"
                        + " restored. Keep the members with the data that you want, and restore"
                        + " or replace the others");
    }

    /** Whether raft may see a message. Logs a warning if not. */
    public boolean admits(Message message) {
        if (!removed.isEmpty() && removed.contains(message.from())) {
            log.warn(
                    "rejected Raft message from removed member",
                    "removed-member-id",
                    MemberIds.text(message.from()));
            return false;
        }
        if (message.to() != localId) {
            log.warn(
                    "rejected Raft message to mismatch member",
                    "mismatch-member-id",
                    MemberIds.text(message.to()));
            return false;
        }
        return true;
    }
}
