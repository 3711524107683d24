package dev.plinth.steward.survey;

import dev.plinth.server.state.cluster.ClusterMember;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * What the process at a peer URL says about itself to the <em>stewards</em>, the controllers that
 * repair members and run their automatic maintenance (the <em>autopilot</em>). {@link ReportJson}
 * is its form on the wire.
 */
public sealed interface Report {
    /**
     * A pod that has no member, and waits until the cluster adds one. Its former member, if any,
     * will never run again.
     *
     * <p>The process chooses its future id at random, and does not store it. So it never reuses an
     * id whose votes and acknowledged entries it has lost.
     *
     * @param hasFiles whether its volume has the files of a former member
     */
    record Waiting(long wantedId, boolean hasFiles) implements Report {}

    /**
     * A process that asks for a new id because its files are damaged. If the cluster refuses, its
     * member may run again.
     *
     * @param wantedId the new id; 0 if the process runs release 0.3.0, which accepts any id
     */
    record Damaged(long wantedId) implements Report {}

    /**
     * A member that responds, but gives no report: an etcd, or release 0.3.0 without autopilot and
     * StatefulSet.
     *
     * @param wantsVote whether it is a repaired learner of release 0.3.0 that asks for its vote
     */
    record Foreign(boolean wantsVote) implements Report {}

    /**
     * A running member. Release 0.3.0 leaves out some of this, which is then 0 or empty.
     *
     * @param leaderId 0 if it knows none
     * @param commitIndex the highest index that it knows to be committed
     * @param members the members, as far as it has applied the log
     * @param removedIds the ids whose removal is durable in its log
     * @param learnersMax its {@code --max-learners}
     * @param autopilot the autopilot's part of the report; null without {@code --autopilot}
     * @param storedIndexes by member, an index up to which it has stored the log. A leader lists
     *     all members, and a follower only itself. Empty in a report of release 0.4.0 or older
     * @param waitReasons the repairs and changes that it holds back, and why, as text for the
     *     operator
     */
    record Running(
            long clusterId,
            long memberId,
            long leaderId,
            long commitIndex,
            List<ClusterMember> members,
            Set<Long> removedIds,
            long learnersMax,
            Set<Flag> flags,
            @Nullable AutopilotInfo autopilot,
            Map<Long, Long> storedIndexes,
            List<String> waitReasons)
            implements Report {
        /** Creates a report whose {@code storedIndexes} and {@code waitReasons} are empty. */
        public Running(
                long clusterId,
                long memberId,
                long leaderId,
                long commitIndex,
                List<ClusterMember> members,
                Set<Long> removedIds,
                long learnersMax,
                Set<Flag> flags,
                @Nullable AutopilotInfo autopilot) {
            this(
                    clusterId,
                    memberId,
                    leaderId,
                    commitIndex,
                    members,
                    removedIds,
                    learnersMax,
                    flags,
                    autopilot,
                    Map.of(),
                    List.of());
        }

        public Running withStoredIndexesAndWaitReasons(
                Map<Long, Long> newStored, List<String> newWaits) {
            return new Running(
                    clusterId,
                    memberId,
                    leaderId,
                    commitIndex,
                    members,
                    removedIds,
                    learnersMax,
                    flags,
                    autopilot,
                    newStored,
                    newWaits);
        }

        public boolean isLeader() {
            return leaderId == memberId;
        }

        public boolean hasFlag(Flag flag) {
            return flags.contains(flag);
        }

        public List<ClusterMember> voters() {
            return members.stream().filter(member -> !member.isLearner()).toList();
        }

        /** Returns a copy of this report with further flags, and with the autopilot's part. */
        public Running with(Set<Flag> more, @Nullable AutopilotInfo newAutopilot) {
            Set<Flag> all = EnumSet.noneOf(Flag.class);
            all.addAll(flags);
            all.addAll(more);
            return new Running(
                    clusterId,
                    memberId,
                    leaderId,
                    commitIndex,
                    members,
                    removedIds,
                    learnersMax,
                    all,
                    newAutopilot,
                    storedIndexes,
                    waitReasons);
        }
    }

    /** A condition of a running member. */
    enum Flag {
        /**
         * It has found damage in its files. It has stopped applying entries, or may at any time.
         */
        DAMAGED,
        /** It may stop at any moment. */
        STOPPING,
        /** It runs with {@code --replica}. */
        REPLICA,
        /** It is a repaired learner of release 0.3.0, and asks the leader for its vote. */
        WANTS_VOTE,
        /** Its steward takes a step, or is about to. */
        BUSY,
        /** Its steward's current step changes the members or the leader. */
        CHANGING,
        /** It has applied the log up to its commit index, and has no CORRUPT alarm. */
        SUSPECTS_NOBODY,
        /** Its process is still warming up. */
        COLD,

        /** Entries are overdue at its disk. It may still apply them, and pass reads. */
        DISK_STALLED
    }

    /**
     * What a member's autopilot tells the others.
     *
     * @param appliedIndex the last entry that it has applied and stored. All releases take this as
     *     proof that its disk works
     * @param hasRoom whether its database is far enough below the quota to end a NOSPACE alarm
     * @param priority its {@code --leader-priority}
     * @param syncNanos how long a sync of its log typically takes; 0 if unknown
     * @param notes what it does and holds back, as text for the operator
     */
    record AutopilotInfo(
            long memberId,
            long appliedIndex,
            boolean hasRoom,
            long priority,
            long syncNanos,
            AutopilotStatus.State state,
            List<String> notes) {}
}
