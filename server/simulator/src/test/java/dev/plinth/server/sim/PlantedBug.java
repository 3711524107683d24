package dev.plinth.server.sim;

import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.server.agent.AgentWaker;
import dev.plinth.server.replication.consensus.LogTruncator;
import dev.plinth.server.replication.consensus.WalWriter;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.sim.availability.DiskTwinSimulation;
import dev.plinth.server.sim.availability.TwinSimulation;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.walio.io.DiskFile;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeElement;
import java.lang.classfile.CodeTransform;
import java.lang.classfile.Opcode;
import java.lang.classfile.TypeKind;
import java.lang.classfile.instruction.FieldInstruction;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.classfile.instruction.ReturnInstruction;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDescs;
import java.lang.constant.MethodTypeDesc;
import java.util.List;
import java.util.function.LongPredicate;
import java.util.function.Predicate;

/**
 * Bugs outside the raft core that the simulator must find. {@link MutantLoader} plants them: it
 * changes a few instructions of a method while it loads a copy of the classes. Production code
 * knows nothing of them.
 */
public enum PlantedBug {
    /** The log writer acknowledges entries that it has not synced. */
    SYNC_LEFT_OUT(in(WalWriter.class, "writeBatch", withoutCallOf("sync"))),

    /**
     * A restarted member relies on log entries that the previous process wrote but did not sync.
     */
    FOUND_LOG_NOT_SYNCED(
            in("dev.plinth.walio.Recovery", "syncSegments", atStart(CodeBuilder::return_))),

    /** A start installs a leader's snapshot whose mark in the log may not be durable. */
    SNAPSHOT_INSTALLED_BEFORE_MARK_IS_SYNCED(
            in("dev.plinth.walio.SnapshotMarks", "makeDurable", atStart(CodeBuilder::return_))),

    /**
     * The database reports a consistent index that is one too low, so an entry is applied twice.
     */
    ENTRY_APPLIED_AGAIN_AFTER_RESTART(
            in("dev.plinth.mvcc.backend.Backend", "takeFlushBatch", oneLess("consistentIndex"))),

    /** A watcher that reads history starts one revision too late. */
    EVENT_DROPPED_AT_RESUME(
            in("dev.plinth.mvcc.StoreHistory", "readWithin", withFirstLongOneMore())),

    /** A lagging watcher is told that it is up to date. */
    PROGRESS_OF_LAGGING_WATCHER(
            in("dev.plinth.mvcc.watch.WatchStream", "isInSync", returningTrue())),

    /** A new leader does not set deadlines for the existing leases. */
    LEASES_NOT_STARTED_BY_NEW_LEADER(in(Lessor.class, "promote", withoutCallOf("refresh"))),

    /** Compaction goes one revision further than requested. */
    COMPACTION_ONE_TOO_FAR(in("dev.plinth.mvcc.Compactor", "compactIndex", oneMore("revision"))),

    /** Compaction deletes all but the first change of a transaction. */
    COMPACTION_LOSES_LIVE_KEY(
            in("dev.plinth.mvcc.index.IndexReader", "containsRevision", refusingLaterChanges())),

    /** A read does not wait until the member has applied everything committed before it. */
    READ_BEFORE_APPLIED(
            in(
                    "dev.plinth.server.replication.consensus.AppliedIndex",
                    "whenReached",
                    notWaiting())),

    /** A member that installs a leader's snapshot does not load its leases. */
    LEASES_OF_SNAPSHOT_FORGOTTEN(
            in(
                    "dev.plinth.server.state.storage.StateReplacement",
                    "install",
                    withoutCall(call ->
                            call.owner().asInternalName().endsWith("/Lessor")
                                    && call.name().equalsString("recover")))),

    /** The response to an earlier round also confirms reads that arrived after that round began. */
    OLD_RESPONSE_CONFIRMS_NEW_READS(
            in(
                    "dev.plinth.server.replication.reads.ReadIndexRounds",
                    "roundOf",
                    returning("contains", 1).andThen(readAs("committedIndex", 0)))),

    /** A leader takes its own commit index as the read index, although followers may be ahead. */
    READ_AT_LEADERS_COMMIT_INDEX(
            in("dev.plinth.raft.LeaderShortcuts", "declaredIndex", readAs("declaredIndex", 0))),

    /** A follower counts entries that it has not synced towards a commit. */
    FOLLOWER_COUNTS_BEFORE_SYNC(
            in(
                    "dev.plinth.raft.FollowerShortcuts",
                    "storedIndexInTerm",
                    calling("storedIndex", "lastIndex"))),

    /** A leader lets followers commit early although a voter is dead or behind. */
    EARLY_COMMITS_WITH_VOTER_BEHIND(in("dev.plinth.raft.VoterLag", "allKeepUp", returningTrue())),

    /** A leader lets followers commit a whole burst early, however slow the links are. */
    EARLY_COMMITS_OF_WHOLE_BURST(
            in("dev.plinth.raft.VoterLag", "allWillSoonHave", returningTrue())),

    /** A follower that cannot complete a read by itself does not ask the leader. */
    SLOW_READ_NOT_PASSED_TO_LEADER(
            in(
                    "dev.plinth.raft.FollowerReads",
                    "tick",
                    afterRead("isLeaderConfirming", code -> code.pop().iconst_1()))),

    /** A call about a lease waits for entries that no follower has yet. */
    LEASE_WAITS_FOR_ALL_DECLARED(
            in(
                    "dev.plinth.server.clients.api.shared.EarlyCommits",
                    "awaitAcknowledged",
                    withResultOf("committedIndex", Long.MAX_VALUE))),

    /** Followers never serve a linearizable read. */
    FOLLOWER_DROPS_READS(in("dev.plinth.raft.FollowerReads", "tryBegin", returningTrue())),

    /** A leader whose disk hangs stays the leader. */
    HUNG_LEADER_STAYS(
            in(
                    "dev.plinth.server.replication.leadership.StalledDiskHandover",
                    "tick",
                    atStart(CodeBuilder::return_))),

    /** A flush does not wait for the log, so a crash can leave the database ahead of it. */
    DATABASE_AHEAD_OF_LOG(
            in(
                    "dev.plinth.server.replication.consensus.StoredIndex",
                    "await",
                    atStart(CodeBuilder::return_))),

    /** A member applies unstored entries while its disk has an older leader's in their place. */
    UNSTORED_ENTRY_OF_NEW_TERM_APPLIED(
            in("dev.plinth.raft.NodeOutput", "isStoredUpToThisTerm", returningTrue())),

    /** A member that is ahead of its disk drops entries from memory that it has not stored. */
    UNSTORED_ENTRIES_TRIMMED(
            in(LogTruncator.class, "trim", withResultOf("lastIndex", Long.MAX_VALUE))),

    /** The memory limit forgets an entry when it is applied, although it waits for the disk. */
    UNSTORED_ENTRIES_NOT_COUNTED(
            in(
                    "dev.plinth.server.replication.proposals.ApplyBacklog",
                    "finishedIndex",
                    calling("storedIndex", "appliedIndex"))),

    /** A member reports applied entries as stored, and so proves that its hung disk works. */
    APPLIED_REPORTED_AS_STORED(
            in(
                    "dev.plinth.server.replication.consensus.RaftLoop",
                    "storedCommitIndex",
                    calling("min", "max"))),

    /** The apply loop waits for the log with a full write buffer, and so holds a shared thread. */
    APPLY_LOOP_WAITS_FOR_LOG(
            in(
                    "dev.plinth.server.replication.consensus.ApplyLoop",
                    "isAllStoredOrWake",
                    returningTrue())),

    /** A member waits for its own disk although it is told to hide it. */
    SLOW_DISK_NOT_HIDDEN(in("dev.plinth.raft.NodeOutput", "canApplyUnstored", returningFalse())),

    /** A leader does not learn that a follower's disk is slow, and withholds its commit index. */
    SLOW_DISK_NOT_REPORTED(
            in(
                    "dev.plinth.raft.NodeOutput",
                    "commitToReport",
                    atStart(code -> code.lconst_0().lreturn()))),

    /** A member at its bound lets calls time out. */
    BLOCKED_CALLS_NOT_SENT_AWAY(
            in(
                    "dev.plinth.server.replication.consensus.BlockedCalls",
                    "tick",
                    withoutCallOf("failAll"))),

    /** A member invites a client to repeat a write that may be in the log. */
    TIMED_OUT_WRITE_SENT_AWAY(
            in(
                    "dev.plinth.server.replication.consensus.ConsensusMember",
                    "timeoutReason",
                    readingConstant("TIMEOUT", "SENT_AWAY"))),

    /** A leader with a hung disk is deposed although no majority can elect its successor. */
    HANDOVER_WITHOUT_MAJORITY(in("dev.plinth.raft.NodeOutput", "hidesSlowDisk", returningFalse())),

    /** A leader that stops takes the cold voters for the warm ones. */
    COLD_SUCCESSOR_CHOSEN(
            in(
                    "dev.plinth.server.replication.leadership.SuccessorRanking",
                    "preferWarm",
                    withPredicateNegated(5))),

    /** After the end of the leader's process, a warm voter lets the cold ones go first. */
    COLD_VOTER_CAMPAIGNS_FIRST(
            in(
                    "dev.plinth.server.replication.consensus.Quiescence",
                    "isCold",
                    returningOpposite())),

    /** A leader does not wait for a lease that a follower has just granted. */
    LEASE_OF_FOLLOWER_UNKNOWN(
            in(
                    "dev.plinth.server.clients.api.shared.EarlyCommits",
                    "awaitAcknowledged",
                    calling("visibleIndex", "committedIndex"))),

    /** A leader renews a lease that a follower has just revoked. */
    REVOKED_LEASE_RENEWED(
            in(
                    "dev.plinth.server.replication.proposals.PendingRevocations",
                    "appended",
                    atStart(CodeBuilder::return_))),

    /** A sole voter answers reads before it has committed an entry of its term. */
    ONLY_VOTER_READS_AT_ONCE(
            in("dev.plinth.raft.LeaderSteps", "readIndex", returning("hasCommittedInTerm", 1))),

    /** Proposals keep waiting for a leader after their clients were told that they failed. */
    FAILED_WRITE_PROPOSED_LATER(
            in(
                    "dev.plinth.server.replication.proposals.ProposalQueue",
                    "tryBeginAttempt",
                    returning("beginAttempt", 1).andThen(returning("isAwaited", 1))),
            in(
                    "dev.plinth.server.replication.proposals.ProposalQueue",
                    "dropAbandoned",
                    atStart(CodeBuilder::return_))),

    /** An up-to-date watcher that cannot take an event falls back to its last one, however old. */
    WATCHER_IN_STEP_GOES_BACK(
            in("dev.plinth.mvcc.watch.WatchHub", "fallBehind", withoutWriteOf("nextRevision"))),

    /** A restarted member trusts the page cache for its log after a failed sync. */
    LOST_LOG_PAGES_TRUSTED(in("dev.plinth.walio.Recovery", "syncSegments", syncingOnly())),

    /** A restarted member trusts the page cache for its database after a failed sync. */
    LOST_DATABASE_PAGES_TRUSTED(
            in(
                    "dev.plinth.pagestore.DatabaseOpening",
                    "open",
                    withoutCallOf("makeOpenedStateDurable"))),

    /** In a cluster, raft's turns write the log, as they do on a single member. */
    RAFT_TURN_WRITES_LOG(
            in(
                    "dev.plinth.server.replication.consensus.TurnPolicy$2",
                    "appended",
                    atStart(code ->
                            code.aload(1)
                                    .invokeinterface(
                                            ClassDesc.of(AgentWaker.class.getName()),
                                            "runBlocking",
                                            MethodTypeDesc.of(ConstantDescs.CD_void))))),

    /** A socket's thread applies entries of any kind. */
    SOCKET_APPLIES_SLOW_ENTRY(
            in(
                    "dev.plinth.server.replication.consensus.InlineApplyLimits",
                    "admits",
                    returning("isShortAndSimple", 1))),

    /**
     * A new leader prolongs leases by half of what it must, although the old one may be an etcd.
     */
    LEASES_PROLONGED_TOO_LITTLE(
            in(
                    "dev.plinth.server.boot.engine.MemberHooks",
                    "leadershipBegun",
                    withSecondLongHalved())),

    /** A leader renews leases until it steps down, and its successor does not wait that long. */
    FAST_FAILOVER_ENDS_LEASES(
            in(
                    "dev.plinth.server.boot.engine.MemberHooks",
                    "leadershipBegun",
                    withSecondLongHalved()),
            in(
                    "dev.plinth.server.replication.consensus.RaftLoop",
                    "confirmLeader",
                    returning("isConfirmedSince", 1))),

    /** Calls that require a leader are refused as soon as the old one is given up. */
    FAST_FAILOVER_REFUSES_CALLS(
            in(
                    "dev.plinth.server.replication.consensus.RaftStatus",
                    "expectsLeader",
                    readAs("leaderDueNanos", Long.MIN_VALUE / 2))),

    /** The apply loop trims the log in memory only when it has nothing else to do. */
    BUSY_APPLY_LOOP_NEVER_TRIMS(
            in(
                    "dev.plinth.server.replication.consensus.ApplyLoop",
                    "doWork",
                    returning("size", Integer.MAX_VALUE))),

    /** A follower cuts the tail of its old log in memory, although it has installed a snapshot. */
    OLD_LOG_TRIMMED_AFTER_SNAPSHOT(
            in(LogTruncator.class, "trim", trimmingAtRestoredIndex()),
            in(LogTruncator.class, "dropUnneeded", returningAtRestoredIndex())),

    /** A member accepts entries however many bytes of them it has not applied yet. */
    BACKLOG_UNBOUNDED(
            in(
                    "dev.plinth.server.replication.proposals.ApplyBacklog",
                    "onStorageAppend",
                    atStart(CodeBuilder::return_))),

    /** The leader drops forwarded writes for which its log has no room yet. */
    FORWARDED_WRITES_DO_NOT_WAIT(
            in(
                    "dev.plinth.server.replication.proposals.ForwardedProposals",
                    "isFull",
                    withResultOf("limitBytes", 1))),

    /** After a snapshot, a member repeats proposals that the snapshot contains. */
    WRITE_IN_SNAPSHOT_REPEATED(
            in(
                    "dev.plinth.server.replication.proposals.ProposalQueue",
                    "forgetAttempts",
                    atStart(CodeBuilder::return_))),

    /** A forwarded proposal enters the log in a later term, although its sender repeats it. */
    PROPOSAL_OUTLIVES_ITS_TERM(in("dev.plinth.raft.TermProposal", "isMarked", returningFalse())),

    /** A compaction deletes revisions that a start needs to bring the saved index up to date. */
    COMPACTION_OVERTAKES_SAVED_INDEX(
            in("dev.plinth.mvcc.Compactor", "compactIndex", withoutCallOf("onIndexCompacted"))),

    /** A save of the index keeps pieces that have changed. */
    SAVED_INDEX_KEEPS_OLD_PIECES(
            in("dev.plinth.mvcc.index.PieceWriter", "isUnchanged", returningTrue())),

    /** A leader checks that the backup has a copy, and takes the changes since for granted. */
    BACKUP_TRUSTS_ITS_UPLOADS(
            in(
                    "dev.plinth.server.backup.BackupVerifier",
                    "findRestorableState",
                    withSecondArgumentFor("lastReachable")),
            in(
                    "dev.plinth.server.backup.WriterSession",
                    "requireSegmentStillExists",
                    atStart(CodeBuilder::return_))),

    /** A leader builds on a copy that was made with another key. */
    BACKUP_TRUSTS_OTHER_KEYS(
            in("dev.plinth.server.backup.WriterSession", "hasOwnKeySince", returningTrue()),
            in("dev.plinth.server.backup.BackupVerifier", "tryRead", returningTrue())),

    /** A new member refuses its own database if that does not have its addition yet. */
    NEW_MEMBER_REFUSES_EARLY_DATABASE(
            in(
                    "dev.plinth.server.state.storage.LogChecks",
                    "requireKnownLogOwner",
                    returning("isDatabaseFromBeforeJoin", 0))),

    /** Each member judges the addition of a learner by its own {@code --max-learners}. */
    LEARNER_LIMIT_IS_LOCAL(in(MemberJson.class, "writeLearnerAddition", writingOnlyTheMember())),

    /** A start takes the voters from the database, and not from raft's snapshot and log. */
    VOTERS_TAKEN_FROM_DATABASE(
            in("dev.plinth.server.boot.engine.StorageOpener", "open", withoutCallOf("correct"))),

    /** A removed leader disconnects and exits before the others know of the removal. */
    REMOVED_LEADER_LEAVES_AT_ONCE(
            in(
                    "dev.plinth.server.replication.consensus.RemovalShutdown",
                    "tick",
                    readAs("timerStartNanos", Long.MIN_VALUE / 2)),
            in(
                    "dev.plinth.server.replication.consensus.Consensus$1",
                    "updateConnections",
                    returning("hasAppliedRemoval", 0)));

    /** A bytecode change to one method. */
    public record Change(String className, String method, CodeTransform code) {}

    @SuppressWarnings("ImmutableEnumChecker") // never changed
    private final List<Change> changes;

    PlantedBug(Change... changes) {
        this.changes = List.of(changes);
    }

    List<Change> changes() {
        return changes;
    }

    /** The search begins here. See {@link SimulationOptions#hasColdMembers}. */
    long firstSeed() {
        return switch (this) {
            case COLD_SUCCESSOR_CHOSEN,
                    COLD_VOTER_CAMPAIGNS_FIRST,
                    APPLY_LOOP_WAITS_FOR_LOG,
                    LEARNER_LIMIT_IS_LOCAL,
                    VOTERS_TAKEN_FROM_DATABASE ->
                    401;
            case UNSTORED_ENTRIES_NOT_COUNTED -> 1001;
            default -> 1;
        };
    }

    /** The simulator that must find it. A bug that only delays calls takes a twin. */
    Class<?> simulator() {
        return switch (this) {
            case EARLY_COMMITS_WITH_VOTER_BEHIND,
                    EARLY_COMMITS_OF_WHOLE_BURST,
                    SLOW_READ_NOT_PASSED_TO_LEADER,
                    LEASE_WAITS_FOR_ALL_DECLARED ->
                    TwinSimulation.class;
            case SLOW_DISK_NOT_HIDDEN,
                    SLOW_DISK_NOT_REPORTED,
                    BLOCKED_CALLS_NOT_SENT_AWAY,
                    TIMED_OUT_WRITE_SENT_AWAY,
                    HANDOVER_WITHOUT_MAJORITY ->
                    DiskTwinSimulation.class;
            default -> ServerSimulationCampaign.class;
        };
    }

    private static Change in(Class<?> type, String method, CodeTransform code) {
        return in(type.getName(), method, code);
    }

    private static Change in(String type, String method, CodeTransform code) {
        return new Change(type, method, code);
    }

    private static CodeTransform withoutCallOf(String name) {
        return withoutCall(call -> call.name().equalsString(name));
    }

    /** Replaces calls by popping their arguments; works for void methods only. */
    private static CodeTransform withoutCall(Predicate<InvokeInstruction> isMeant) {
        return (code, element) -> {
            if (element instanceof InvokeInstruction call && isMeant.test(call)) {
                drop(code, call);
            } else {
                code.with(element);
            }
        };
    }

    private static void drop(CodeBuilder code, InvokeInstruction call) {
        List<ClassDesc> parameters = call.typeSymbol().parameterList();
        for (int i = parameters.size() - 1; i >= 0; i--) {
            if (TypeKind.from(parameters.get(i)).slotSize() == 2) {
                code.pop2();
            } else {
                code.pop();
            }
        }
        if (call.opcode() != Opcode.INVOKESTATIC) {
            code.pop();
        }
    }

    /** Replaces the result of calls by a constant boolean. */
    private static CodeTransform returning(String name, int value) {
        return (code, element) -> {
            if (element instanceof InvokeInstruction call && call.name().equalsString(name)) {
                drop(code, call);
                code.loadConstant(value);
            } else {
                code.with(element);
            }
        };
    }

    /** Calls another method with the same signature. */
    private static CodeTransform calling(String name, String other) {
        return (code, element) -> {
            if (element instanceof InvokeInstruction call && call.name().equalsString(name)) {
                code.invoke(
                        call.opcode(),
                        call.owner().asSymbol(),
                        other,
                        call.typeSymbol(),
                        call.isInterface());
            } else {
                code.with(element);
            }
        };
    }

    /** Replaces the result of calls by the second argument of the calling method. */
    private static CodeTransform withSecondArgumentFor(String name) {
        return (code, element) -> {
            if (element instanceof InvokeInstruction call && call.name().equalsString(name)) {
                drop(code, call);
                code.aload(2);
            } else {
                code.with(element);
            }
        };
    }

    private static CodeTransform withResultOf(String name, long value) {
        return (code, element) -> {
            code.with(element);
            if (element instanceof InvokeInstruction call && call.name().equalsString(name)) {
                code.pop2().loadConstant(value);
            }
        };
    }

    private static CodeTransform readAs(String field, long value) {
        return afterRead(field, code -> code.pop2().loadConstant(value));
    }

    private static CodeTransform readingConstant(String name, String other) {
        return (code, element) -> {
            if (element instanceof FieldInstruction read && read.name().equalsString(name)) {
                code.getstatic(read.owner().asSymbol(), other, read.typeSymbol());
            } else {
                code.with(element);
            }
        };
    }

    private static CodeTransform withoutWriteOf(String field) {
        return (code, element) -> {
            if (element instanceof FieldInstruction write
                    && write.opcode() == Opcode.PUTFIELD
                    && write.name().equalsString(field)) {
                code.pop2().pop();
            } else {
                code.with(element);
            }
        };
    }

    /** {@code LostPages.restore(Disk disk, DiskFile file)}. */
    private static CodeTransform syncingOnly() {
        return (code, element) -> {
            if (element instanceof InvokeInstruction call && call.name().equalsString("restore")) {
                code.swap()
                        .pop()
                        .invokeinterface(
                                ClassDesc.of(DiskFile.class.getName()),
                                "fdatasync",
                                MethodTypeDesc.of(ConstantDescs.CD_void));
            } else {
                code.with(element);
            }
        };
    }

    private static CodeTransform oneLess(String field) {
        return afterRead(field, code -> code.lconst_1().lsub());
    }

    private static CodeTransform oneMore(String field) {
        return afterRead(field, code -> code.lconst_1().ladd());
    }

    private static CodeTransform afterRead(
            String field, java.util.function.Consumer<CodeBuilder> change) {
        return (code, element) -> {
            code.with(element);
            if (element instanceof FieldInstruction read
                    && read.opcode() == Opcode.GETFIELD
                    && read.name().equalsString(field)) {
                change.accept(code);
            }
        };
    }

    private static CodeTransform withFirstLongOneMore() {
        return atStart(code -> code.lload(1).lconst_1().ladd().lstore(1));
    }

    private static CodeTransform withSecondLongHalved() {
        return atStart(code -> code.lload(3).iconst_1().lshr().lstore(3));
    }

    /** Skips both guards of {@code trim}, because either of them prevents the crash. */
    private static CodeTransform trimmingAtRestoredIndex() {
        ClassDesc owner = ClassDesc.of(LogTruncator.class.getName());
        MethodTypeDesc twoIndexes = MethodTypeDesc.ofDescriptor("(JJ)V");
        return atStart(code ->
                code.aload(0)
                        .getfield(owner, "lastRestoreIndex", ConstantDescs.CD_long)
                        .lload(1)
                        .lcmp()
                        .ifThen(
                                Opcode.IFEQ,
                                then ->
                                        then.aload(0)
                                                .lload(1)
                                                .lload(3)
                                                .invokevirtual(owner, "trimStored", twoIndexes)));
    }

    private static CodeTransform returningAtRestoredIndex() {
        ClassDesc owner = ClassDesc.of(LogTruncator.class.getName());
        return atStart(code ->
                code.aload(0)
                        .getfield(owner, "lastRestoreIndex", ConstantDescs.CD_long)
                        .lload(1)
                        .lcmp()
                        .ifThen(Opcode.IFEQ, CodeBuilder::return_));
    }

    private static CodeTransform withPredicateNegated(int slot) {
        ClassDesc type = ClassDesc.of(LongPredicate.class.getName());
        return atStart(code ->
                code.aload(slot)
                        .invokeinterface(type, "negate", MethodTypeDesc.of(type))
                        .astore(slot));
    }

    private static CodeTransform returningOpposite() {
        return (code, element) -> {
            if (element instanceof ReturnInstruction) {
                code.iconst_1().ixor();
            }
            code.with(element);
        };
    }

    private static CodeTransform writingOnlyTheMember() {
        MethodTypeDesc type =
                MethodTypeDesc.of(
                        ConstantDescs.CD_String, ClassDesc.of(ClusterMember.class.getName()));
        return atStart(code ->
                code.aload(0)
                        .invokestatic(ClassDesc.of(MemberJson.class.getName()), "write", type)
                        .areturn());
    }

    private static CodeTransform returningTrue() {
        return atStart(code -> code.iconst_1().ireturn());
    }

    private static CodeTransform returningFalse() {
        return atStart(code -> code.iconst_0().ireturn());
    }

    /** {@code contains(int root, byte[] key, long main, int sub)}. */
    private static CodeTransform refusingLaterChanges() {
        return atStart(code -> code.iload(5).ifThen(then -> then.iconst_0().ireturn()));
    }

    /** {@code await(long index, long deadlineNanos, EtcdError onLate, Barrier barrier)}. */
    private static CodeTransform notWaiting() {
        return atStart(code ->
                code.aload(6)
                        .invokeinterface(
                                ClassDesc.of(BarrierCallback.class.getName()),
                                "passed",
                                MethodTypeDesc.of(ConstantDescs.CD_void))
                        .return_());
    }

    public static CodeTransform atStart(java.util.function.Consumer<CodeBuilder> prefix) {
        return CodeTransform.ofStateful(() ->
                new CodeTransform() {
                    @Override
                    public void atStart(CodeBuilder code) {
                        prefix.accept(code);
                    }

                    @Override
                    public void accept(CodeBuilder code, CodeElement element) {
                        code.with(element);
                    }
                });
    }
}
