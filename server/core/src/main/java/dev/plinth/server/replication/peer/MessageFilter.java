package dev.plinth.server.replication.peer;

import dev.plinth.raft.Message;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.cluster.MemberIds;
import java.util.Set;
import java.util.function.BooleanSupplier;

/**
 * Rejects messages from removed members, and messages for other members. It also tells the
 * transport whether to keep out members that run older software. Any thread.
 */
public final class MessageFilter {
    private final long localId;
    private final Log log;
    private volatile Set<Long> removed = Set.of();
    private volatile BooleanSupplier refusesOlder = () -> false;

    public MessageFilter(long localId, Log log) {
        this.localId = localId;
        this.log = log.with("local-member-id", MemberIds.text(localId));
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
