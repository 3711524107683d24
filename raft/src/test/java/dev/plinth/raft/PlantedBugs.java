package dev.plinth.raft;

import dev.plinth.raft.quorum.IdSet;
import dev.plinth.raft.quorum.JointConfig;
import dev.plinth.raft.quorum.Majority;
import dev.plinth.raft.quorum.QuorumBugs;
import java.util.Arrays;
import java.util.List;
import java.util.stream.LongStream;

/**
 * Incorrect versions of single decisions in the raft core. {@link MutantLoader} patches a copy of
 * the classes to use one of them, so the production code needs no hook for this. The simulator must
 * detect each bug.
 */
final class PlantedBugs {
    /**
     * A bug: the methods to replace. Each replacement is a static method in this class with the
     * constant's name in lower camel case.
     */
    enum Bug {
        LEARNER_COUNTS_IN_QUORUM(ProgressTracker.class, "committedIndex"),
        OLD_TERM_COMMITTED_BY_COUNT(RaftLog.class, "maybeCommit"),
        VOTES_TWICE(Elections.class, "canVoteFor"),
        LOG_CHECK_IGNORED_IN_VOTE(RaftLog.class, "isUpToDate"),
        UNSYNCED_ENTRY_APPLIED(RaftLog.class, "maxAppliableIndex"),
        UNSTORED_ENTRY_OF_NEW_TERM_APPLIED(NodeOutput.class, "isStoredUpToThisTerm"),
        UNSTORED_CONF_CHANGE_APPLIED(UnstableLog.class, "mayHaveConfChange"),
        REPORTED_COMMIT_COUNTS_AS_STORED(Progress.class, "recordReportedCommit"),
        ACKNOWLEDGED_BEFORE_SYNC(Raft.class, "waitsForAppend"),
        VOTED_BEFORE_SYNC(Raft.class, "waitsForAppend"),
        VOTE_NOT_STORED(Raft.class, "hardState"),
        PREVIOUS_ENTRY_NOT_CHECKED(RaftLog.class, "maybeAppend"),
        STALE_APPEND_TRUNCATES(RaftLog.class, "maybeAppend"),
        CONFLICT_NOT_OVERWRITTEN(RaftLog.class, "findConflict"),
        HEARTBEAT_COMMITS_BEYOND_MATCH(LeaderSteps.class, "heartbeatCommit"),
        READ_WITHOUT_HEARTBEAT_ROUND(RaftConfig.class, "readOnlyOption"),
        READ_BEFORE_COMMIT_IN_TERM(LeaderSteps.class, "hasCommittedInTerm"),
        TWO_UNAPPLIED_CONF_CHANGES(LeaderSteps.class, "confChangeRefusal"),
        JOINT_COMMIT_BY_INCOMING_ALONE(JointConfig.class, "committedIndex"),
        ELECTED_BY_MINORITY(Majority.class, "voteResult"),
        READ_AT_LEADERS_COMMIT_INDEX(LeaderShortcuts.class, "declaredIndex"),
        FOLLOWER_READS_AT_LEADERS_COMMIT_INDEX(FollowerReads.Read.class, "highestPossibleCommit"),
        FOLLOWER_CONFIRMS_WITHOUT_MAJORITY(FollowerReads.Read.class, "hasMajority"),
        TWO_TERMS_COUNTED_TOGETHER(FollowerShortcuts.class, "isOfThisTerm", "forgetDeclaration"),
        FOLLOWER_COUNTS_LEARNER(FollowerShortcuts.class, "indexStoredByMajority"),
        FOLLOWER_COUNTS_WITH_STALE_CONFIGURATION(
                FollowerShortcuts.class, "hasLeadersConfiguration"),
        FOLLOWER_COUNTS_BEFORE_SYNC(FollowerShortcuts.class, "storedIndexInTerm");

        final Class<?> target;

        @SuppressWarnings("ImmutableEnumChecker") // never changed
        final List<String> methods;

        Bug(Class<?> target, String... methods) {
            this.target = target;
            this.methods = List.of(methods);
        }

        /**
         * The class with the incorrect version. It is in the same package as the original, which
         * may not be public.
         */
        Class<?> holder() {
            return target.getPackageName().equals(PlantedBugs.class.getPackageName())
                    ? PlantedBugs.class
                    : QuorumBugs.class;
        }

        /** Name of the static method with the incorrect version. */
        String replacement() {
            StringBuilder name = new StringBuilder();
            for (String word : name().split("_", -1)) {
                name.append(word.charAt(0))
                        .append(word.substring(1).toLowerCase(java.util.Locale.ROOT));
            }
            name.setCharAt(0, Character.toLowerCase(name.charAt(0)));
            return name.toString();
        }
    }

    private PlantedBugs() {}

    /**
     * Counts acknowledgements from all members, including learners, towards the voters' majority.
     */
    static long learnerCountsInQuorum(ProgressTracker tracker) {
        IdSet voters = tracker.config().voters().incoming();
        long[] matches =
                LongStream.concat(
                                voters.toList().stream().mapToLong(Long::longValue),
                                tracker.config().learners().toList().stream()
                                        .mapToLong(Long::longValue))
                        .map(id -> {
                            Progress p = tracker.progress().get(id);
                            return p == null ? 0 : p.match();
                        })
                        .toArray();
        Arrays.sort(matches);
        return voters.isEmpty() ? 0 : matches[matches.length - voters.size() / 2 - 1];
    }

    static boolean oldTermCommittedByCount(RaftLog log, long index, long term) {
        if (index <= log.committed() || index > log.lastIndex()) {
            return false;
        }
        log.commitTo(index);
        return true;
    }

    static boolean votesTwice(Elections elections, Message m) {
        return true;
    }

    static boolean logCheckIgnoredInVote(RaftLog log, long term, long index) {
        return true;
    }

    static long unsyncedEntryApplied(RaftLog log, boolean allowUnstable) {
        return log.committed();
    }

    static boolean unstoredEntryOfNewTermApplied(NodeOutput output) {
        return true;
    }

    static boolean unstoredConfChangeApplied(UnstableLog log) {
        return false;
    }

    static void reportedCommitCountsAsStored(Progress progress, long commit) {
        var _ = progress.maybeUpdate(commit);
    }

    static boolean acknowledgedBeforeSync(Raft raft, MessageType type) {
        return raft.role == Role.LEADER
                ? type == MessageType.APP_RESP
                : type == MessageType.VOTE_RESP || type == MessageType.PRE_VOTE_RESP;
    }

    static boolean votedBeforeSync(Raft raft, MessageType type) {
        return raft.role == Role.FOLLOWER
                ? type == MessageType.APP_RESP
                : type == MessageType.APP_RESP
                        || type == MessageType.VOTE_RESP
                        || type == MessageType.PRE_VOTE_RESP;
    }

    static HardState voteNotStored(Raft raft) {
        return new HardState(raft.term, 0, raft.log.committed());
    }

    static boolean previousEntryNotChecked(
            RaftLog log, long prevIndex, long prevTerm, List<Entry> entries, long leaderCommit) {
        if (prevIndex > log.lastIndex()) {
            return false;
        }
        long conflict = log.findConflict(entries);
        if (conflict != 0) {
            log.append(entries.subList((int) (conflict - prevIndex - 1), entries.size()));
        }
        log.commitTo(Math.min(leaderCommit, prevIndex + entries.size()));
        return true;
    }

    /**
     * Treats every append as the newest one, and removes entries that a newer append has already
     * added.
     */
    static boolean staleAppendTruncates(
            RaftLog log, long prevIndex, long prevTerm, List<Entry> entries, long leaderCommit) {
        if (!log.matchTerm(prevIndex, prevTerm)) {
            return false;
        }
        long last = prevIndex + entries.size();
        if (!entries.isEmpty() && prevIndex >= log.committed()) {
            log.append(entries);
        }
        log.commitTo(Math.min(leaderCommit, last));
        return true;
    }

    static long conflictNotOverwritten(RaftLog log, List<Entry> entries) {
        for (Entry entry : entries) {
            if (entry.index() > log.lastIndex()) {
                return entry.index();
            }
        }
        return 0;
    }

    static long heartbeatCommitsBeyondMatch(LeaderSteps leader, Progress progress) {
        return leader.raft().log.committed();
    }

    static ReadOnlyOption readWithoutHeartbeatRound(RaftConfig config) {
        return ReadOnlyOption.LEASE_BASED;
    }

    static boolean readBeforeCommitInTerm(LeaderSteps leader) {
        return true;
    }

    static long readAtLeadersCommitIndex(LeaderShortcuts leader) {
        return 0;
    }

    static long followerReadsAtLeadersCommitIndex(FollowerReads.Read read) {
        return 0;
    }

    static boolean followerConfirmsWithoutMajority(FollowerReads.Read read) {
        return true;
    }

    /** Keeps what the last term's leader has declared. */
    static void twoTermsCountedTogether(FollowerShortcuts follower) {}

    static boolean twoTermsCountedTogether(FollowerShortcuts follower, Message m) {
        return true;
    }

    static long followerCountsLearner(FollowerShortcuts follower) {
        TrackedConfig config = follower.raft().tracker.config();
        IdSet voters = config.voters().incoming();
        long[] stored =
                voters.union(config.learners()).toList().stream()
                        .mapToLong(follower::indexStoredBy)
                        .sorted()
                        .toArray();
        return voters.isEmpty() ? 0 : stored[stored.length - voters.size() / 2 - 1];
    }

    static boolean followerCountsWithStaleConfiguration(FollowerShortcuts follower) {
        return true;
    }

    static long followerCountsBeforeSync(FollowerShortcuts follower) {
        RaftLog log = follower.raft().log;
        return log.lastTerm() == follower.raft().term ? log.lastIndex() : 0;
    }

    static String twoUnappliedConfChanges(LeaderSteps leader, ConfChangeV2 change) {
        boolean joint = leader.raft().tracker.config().voters().isJoint();
        return joint == change.changes().isEmpty() ? "" : "does not fit";
    }
}
