package dev.plinth.server.state.cluster;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfChange;
import dev.plinth.raft.ConfChangeType;
import java.util.List;

/** Builds members, and membership changes as etcd proposes them. */
final class Changes {
    private Changes() {}

    static ClusterMember voter(long id) {
        return new ClusterMember(id, "", List.of("http://m" + id + ":1"), List.of(), false);
    }

    static ClusterMember learner(long id) {
        return voter(id).withRole(true);
    }

    static ClusterMember started(ClusterMember member) {
        return member.withAttributes("m" + member.id(), List.of("http://m" + member.id() + ":2"));
    }

    static ClusterView view(ClusterMember... members) {
        ClusterView view = ClusterView.EMPTY;
        for (ClusterMember member : members) {
            view = view.withMember(member);
        }
        return view;
    }

    static ConfChange add(ClusterMember member) {
        return change(
                member.isLearner() ? ConfChangeType.ADD_LEARNER_NODE : ConfChangeType.ADD_NODE,
                member.id(),
                MemberJson.write(member));
    }

    /** The addition of a learner as Plinth proposes it. */
    static ConfChange addLearner(long id, long learnersMax) {
        return change(
                ConfChangeType.ADD_LEARNER_NODE,
                id,
                MemberJson.writeLearnerAddition(learner(id), learnersMax));
    }

    static ConfChange promote(long id) {
        return change(ConfChangeType.ADD_NODE, id, MemberJson.writePromotion(id));
    }

    static ConfChange update(ClusterMember member) {
        return change(ConfChangeType.UPDATE_NODE, member.id(), MemberJson.write(member));
    }

    static ConfChange remove(long id) {
        return ConfChange.of(ConfChangeType.REMOVE_NODE, id);
    }

    private static ConfChange change(ConfChangeType type, long id, String context) {
        return new ConfChange(0, type, id, Bytes.utf8(context));
    }
}
