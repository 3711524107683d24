package dev.plinth.raft;

import dev.plinth.raft.encoding.U64;
import dev.plinth.raft.quorum.IdSet;
import dev.plinth.raft.quorum.JointConfig;
import java.util.ArrayList;
import java.util.List;

/**
 * Computes raft's configuration, which is its voters and learners, after a membership change. It
 * works on copies, so a rejected change has no effect.
 *
 * <p>Two consecutive configurations always have overlapping quorums, because they differ by at most
 * one voter. A larger change takes two steps, with a joint configuration in between: there, the
 * majorities of the old voters (the <em>outgoing</em> half) and of the new voters (the
 * <em>incoming</em> half) must agree. Outside a joint configuration, all voters are incoming.
 */
final class ConfChanger {
    /** The change is not valid for this configuration. */
    static final class Refused extends Exception {
        private static final long serialVersionUID = 1L;

        Refused(String message) {
            super(message);
        }
    }

    /** The new configuration, and the progress of replication to each of its members. */
    record Result(TrackedConfig config, ProgressMap progress) {}

    private final long lastIndex;
    private final int inflightMessagesMax;
    private final long inflightBytesMax;
    private IdSet incoming;
    private IdSet outgoing;
    private IdSet learners;

    /** Voters of the outgoing half that become learners when the joint configuration ends. */
    private IdSet learnersNext;

    private boolean autoLeave;
    private final ProgressMap progress;

    /**
     * Starts from a configuration, which is not modified.
     *
     * @param lastIndex end of the log, where replication to new members begins
     */
    ConfChanger(
            TrackedConfig config,
            ProgressMap current,
            long lastIndex,
            int inflightMessagesMax,
            long inflightBytesMax)
            throws Refused {
        this.lastIndex = lastIndex;
        this.inflightMessagesMax = inflightMessagesMax;
        this.inflightBytesMax = inflightBytesMax;
        incoming = config.voters().incoming();
        outgoing = config.voters().outgoing();
        learners = config.learners();
        learnersNext = config.learnersNext();
        progress = current.copy();
        checkInvariants(config.autoLeave());
    }

    /** Applies the change in a committed entry. */
    Result apply(ConfChangeV2 change) throws Refused {
        if (change.leavesJoint()) {
            return leaveJoint();
        }
        return change.entersJoint()
                ? enterJoint(change.leavesAutomatically(), change.changes())
                : applySimple(change.changes());
    }

    /** Changes at most one voter, without a joint configuration. */
    Result applySimple(List<ConfChangeV2.Single> changes) throws Refused {
        if (isJoint()) {
            throw new Refused("can't apply simple config change in joint config");
        }
        IdSet before = incoming;
        applyToIncoming(changes);
        if (before.symmetricDifferenceSize(incoming) > 1) {
            throw new Refused("more than one voter changed without entering joint config");
        }
        return result();
    }

    /** Enters a joint configuration of the current voters and the voters after the changes. */
    Result enterJoint(boolean leaveAutomatically, List<ConfChangeV2.Single> changes)
            throws Refused {
        if (isJoint()) {
            throw new Refused("config is already joint");
        }
        if (incoming.isEmpty()) {
            throw new Refused("can't make a zero-voter config joint");
        }
        outgoing = incoming;
        applyToIncoming(changes);
        autoLeave = leaveAutomatically;
        return result();
    }

    /** Leaves a joint configuration for its incoming half. */
    Result leaveJoint() throws Refused {
        if (!isJoint()) {
            throw new Refused("can't leave a non-joint config");
        }
        for (int i = 0; i < learnersNext.size(); i++) {
            long id = learnersNext.get(i);
            learners = learners.with(id);
            requireProgress(id).setLearner(true);
        }
        learnersNext = IdSet.EMPTY;
        for (int i = 0; i < outgoing.size(); i++) {
            long id = outgoing.get(i);
            if (!incoming.contains(id) && !learners.contains(id)) {
                progress.remove(id);
            }
        }
        outgoing = IdSet.EMPTY;
        autoLeave = false;
        return result();
    }

    /**
     * Rebuilds a snapshot's configuration through a series of valid changes. For a joint one, this
     * first adds the outgoing voters one by one, and then enters the joint configuration.
     */
    static Result restore(
            ConfState state, long lastIndex, int inflightMessagesMax, long inflightBytesMax)
            throws Refused {
        // These changes lead from the outgoing voters, if there are any, to the wanted
        // configuration.
        List<ConfChangeV2.Single> changes = new ArrayList<>();
        for (long id : state.votersOutgoing()) {
            changes.add(new ConfChangeV2.Single(ConfChangeType.REMOVE_NODE, id));
        }
        addAll(changes, ConfChangeType.ADD_NODE, state.voters());
        addAll(changes, ConfChangeType.ADD_LEARNER_NODE, state.learners());
        addAll(changes, ConfChangeType.ADD_LEARNER_NODE, state.learnersNext());

        boolean joint = !state.votersOutgoing().isEmpty();
        List<ConfChangeV2.Single> simpleChanges = new ArrayList<>(changes);
        if (joint) {
            simpleChanges.clear();
            addAll(simpleChanges, ConfChangeType.ADD_NODE, state.votersOutgoing());
        }
        Result result = new Result(TrackedConfig.EMPTY, new ProgressMap());
        for (ConfChangeV2.Single change : simpleChanges) {
            result =
                    startingFrom(result, lastIndex, inflightMessagesMax, inflightBytesMax)
                            .applySimple(List.of(change));
        }
        return joint
                ? startingFrom(result, lastIndex, inflightMessagesMax, inflightBytesMax)
                        .enterJoint(state.autoLeave(), changes)
                : result;
    }

    private static ConfChanger startingFrom(
            Result result, long lastIndex, int inflightMessagesMax, long inflightBytesMax)
            throws Refused {
        return new ConfChanger(
                result.config, result.progress, lastIndex, inflightMessagesMax, inflightBytesMax);
    }

    private static void addAll(
            List<ConfChangeV2.Single> changes, ConfChangeType type, List<Long> ids) {
        for (long id : ids) {
            changes.add(new ConfChangeV2.Single(type, id));
        }
    }

    private boolean isJoint() {
        return !outgoing.isEmpty();
    }

    private void applyToIncoming(List<ConfChangeV2.Single> changes) throws Refused {
        for (ConfChangeV2.Single change : changes) {
            if (change.nodeId() == 0) {
                // The application has rejected this change by setting the id to 0.
                continue;
            }
            switch (change.type()) {
                case ADD_NODE -> makeVoter(change.nodeId());
                case ADD_LEARNER_NODE -> makeLearner(change.nodeId());
                case REMOVE_NODE -> remove(change.nodeId());
                case UPDATE_NODE -> {}
            }
        }
        if (incoming.isEmpty()) {
            throw new Refused("removed all voters");
        }
    }

    private void makeVoter(long id) {
        Progress peerProgress = progress.get(id);
        if (peerProgress == null) {
            addProgress(id, /* learner= */ false);
        } else {
            peerProgress.setLearner(false);
        }
        learners = learners.without(id);
        learnersNext = learnersNext.without(id);
        incoming = incoming.with(id);
    }

    /**
     * Makes a member a learner. A voter of the outgoing half remains a voter until the joint
     * configuration ends.
     */
    private void makeLearner(long id) {
        Progress peerProgress = progress.get(id);
        if (peerProgress == null) {
            addProgress(id, /* learner= */ true);
            learners = learners.with(id);
            return;
        }
        if (peerProgress.isLearner()) {
            return;
        }
        incoming = incoming.without(id);
        learners = learners.without(id);
        learnersNext = learnersNext.without(id);
        if (outgoing.contains(id)) {
            learnersNext = learnersNext.with(id);
        } else {
            peerProgress.setLearner(true);
            learners = learners.with(id);
        }
    }

    private void remove(long id) {
        if (progress.get(id) == null) {
            return;
        }
        incoming = incoming.without(id);
        learners = learners.without(id);
        learnersNext = learnersNext.without(id);
        if (!outgoing.contains(id)) {
            progress.remove(id);
        }
    }

    /**
     * Creates the progress of a new member. The member counts as active, so that a quorum check
     * right afterwards does not depose the leader. Its next index is at least 1, because it must be
     * above the match index of 0.
     */
    private void addProgress(long id, boolean learner) {
        Progress peerProgress =
                new Progress(
                        /* match= */ 0,
                        U64.max(lastIndex, 1),
                        learner,
                        new Inflights(inflightMessagesMax, inflightBytesMax));
        peerProgress.setRecentActive(true);
        progress.put(id, peerProgress);
    }

    private Result result() throws Refused {
        checkInvariants(autoLeave);
        return new Result(
                new TrackedConfig(
                        new JointConfig(incoming, outgoing), learners, learnersNext, autoLeave),
                progress);
    }

    /** Returns a member's progress, and throws if it has none. */
    private Progress requireProgress(long id) throws Refused {
        Progress peerProgress = progress.get(id);
        if (peerProgress == null) {
            throw new Refused("no progress for " + U64.text(id));
        }
        return peerProgress;
    }

    /**
     * Throws if the sets of members and their progress contradict each other. In etcd's texts,
     * Voters[0] is the incoming half and Voters[1] the outgoing one.
     */
    private void checkInvariants(boolean leavesAutomatically) throws Refused {
        checkAllHaveProgress(incoming);
        checkAllHaveProgress(outgoing);
        checkAllHaveProgress(learners);
        checkAllHaveProgress(learnersNext);
        for (int i = 0; i < learnersNext.size(); i++) {
            long id = learnersNext.get(i);
            check(outgoing.contains(id), id, " is in LearnersNext, but not Voters[1]");
            check(
                    !requireProgress(id).isLearner(),
                    id,
                    " is in LearnersNext, but is already marked as learner");
        }
        for (int i = 0; i < learners.size(); i++) {
            long id = learners.get(i);
            check(!outgoing.contains(id), id, " is in Learners and Voters[1]");
            check(!incoming.contains(id), id, " is in Learners and Voters[0]");
            check(
                    requireProgress(id).isLearner(),
                    id,
                    " is in Learners, but is not marked as learner");
        }
        if (!isJoint()) {
            if (!learnersNext.isEmpty()) {
                throw new Refused("cfg.LearnersNext must be nil when not joint");
            }
            if (leavesAutomatically) {
                throw new Refused("AutoLeave must be false when not joint");
            }
        }
    }

    private void checkAllHaveProgress(IdSet ids) throws Refused {
        for (int i = 0; i < ids.size(); i++) {
            requireProgress(ids.get(i));
        }
    }

    private static void check(boolean holds, long id, String text) throws Refused {
        if (!holds) {
            throw new Refused(U64.text(id) + text);
        }
    }
}
