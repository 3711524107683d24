package dev.plinth.server.state.cluster;

import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfChangeType;
import dev.plinth.server.error.EtcdError;
import java.util.List;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a committed membership change takes effect. The result depends only on the change
 * and on the members before it, so it is the same on each member.
 */
final class ChangeRules {
    private ChangeRules() {}

    /**
     * Returns the reason for refusing a change; null if there is none. The caller must also judge a
     * learner's addition that {@link #lacksLimit}.
     */
    static @Nullable EtcdError refusal(ClusterView current, ConfChange change) {
        long id = change.nodeId();
        if (current.removedIds().contains(id)) {
            return EtcdError.MEMBER_NOT_FOUND;
        }
        ClusterMember known = current.members().get(id);
        return switch (change.type()) {
            case ADD_NODE, ADD_LEARNER_NODE -> refusalToAdd(current, known, context(change));
            case REMOVE_NODE -> refusalToRemove(current, known);
            case UPDATE_NODE -> {
                if (known == null) {
                    yield EtcdError.MEMBER_NOT_FOUND;
                }
                yield isAnyUrlTaken(current, context(change).member())
                        ? EtcdError.PEER_URL_EXISTS
                        : null;
            }
        };
    }

    /** Whether etcd or Plinth up to 0.5.0 has proposed to add a learner with this change. */
    static boolean lacksLimit(ConfChange change) {
        return change.type() == ConfChangeType.ADD_LEARNER_NODE
                && context(change).learnersMax().isEmpty();
    }

    /**
     * Refuses to remove an unknown member or the last voter: without voters, raft would fail on
     * every member. The member that accepted the request may have checked it before another removal
     * took effect, so it is checked again here.
     */
    private static @Nullable EtcdError refusalToRemove(
            ClusterView current, @Nullable ClusterMember known) {
        if (known == null) {
            return EtcdError.MEMBER_NOT_FOUND;
        }
        return current.confState().voters().equals(List.of(known.id()))
                ? EtcdError.NOT_ENOUGH_STARTED_MEMBERS
                : null;
    }

    private static @Nullable EtcdError refusalToAdd(
            ClusterView current, @Nullable ClusterMember known, MemberJson.Change change) {
        if (change.isPromotion()) {
            if (known == null) {
                return EtcdError.MEMBER_NOT_FOUND;
            }
            return known.isLearner() ? null : EtcdError.MEMBER_NOT_LEARNER;
        }
        if (known != null) {
            return EtcdError.MEMBER_EXISTS;
        }
        if (isAnyUrlTaken(current, change.member())) {
            return EtcdError.PEER_URL_EXISTS;
        }
        OptionalLong limit = change.learnersMax();
        return limit.isPresent() && current.learnerCount() >= limit.getAsLong()
                ? EtcdError.TOO_MANY_LEARNERS
                : null;
    }

    /** Whether another member has one of this member's peer URLs. */
    private static boolean isAnyUrlTaken(ClusterView current, ClusterMember wanted) {
        return current.members().values().stream()
                .filter(member -> member.id() != wanted.id())
                .flatMap(member -> member.peerUrls().stream())
                .anyMatch(wanted.peerUrls()::contains);
    }

    /** Parses the JSON in the field {@code context} of a change, which describes the member. */
    static MemberJson.Change context(ConfChange change) {
        var bytes = change.context();
        if (bytes == null) {
            throw new IllegalStateException(
                    "conf change of member " + MemberIds.text(change.nodeId()) + " has no context");
        }
        MemberJson.Change read = MemberJson.read(bytes.toArray());
        if (read.member().id() != change.nodeId()) {
            throw new IllegalStateException(
                    "conf change of member %s has the context of member %s"
                            .formatted(
                                    MemberIds.text(change.nodeId()),
                                    MemberIds.text(read.member().id())));
        }
        return read;
    }
}
