package dev.plinth.raft;

import dev.plinth.raft.quorum.IdSet;
import dev.plinth.raft.quorum.JointConfig;

/**
 * The voters and learners that a raft node currently uses. {@link ConfState} is the stored form.
 *
 * @param voters one set of voters or, during a joint configuration, two halves: the outgoing (old)
 *     and the incoming (new) voters
 * @param learners members without a vote; never voters of either half
 * @param learnersNext voters of the outgoing half that will become learners at the end of the joint
 *     configuration
 * @param autoLeave whether the leader leaves the joint configuration automatically
 */
record TrackedConfig(JointConfig voters, IdSet learners, IdSet learnersNext, boolean autoLeave) {
    static final TrackedConfig EMPTY =
            new TrackedConfig(JointConfig.EMPTY, IdSet.EMPTY, IdSet.EMPTY, /* autoLeave= */ false);

    ConfState toConfState() {
        return new ConfState(
                voters.incoming().toList(),
                learners.toList(),
                voters.outgoing().toList(),
                learnersNext.toList(),
                autoLeave,
                /* autoLeavePresent= */ true);
    }

    @Override
    public String toString() {
        return "voters="
                + voters
                + (learners.isEmpty() ? "" : " learners=" + learners)
                + (learnersNext.isEmpty() ? "" : " learners_next=" + learnersNext)
                + (autoLeave ? " autoleave" : "");
    }
}
