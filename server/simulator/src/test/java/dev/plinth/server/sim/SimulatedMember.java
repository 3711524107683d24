package dev.plinth.server.sim;

import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.raft.Entry;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.boot.WholeMember.Joining;
import dev.plinth.server.boot.WholeMember.Loop;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.formation.ClusterPlan;
import dev.plinth.server.replication.consensus.EntryLog;
import dev.plinth.server.replication.member.LeaseCalls;
import dev.plinth.server.shared.agent.Agent;
import dev.plinth.server.shared.config.ServerConfig;
import dev.plinth.server.shared.lifecycle.StartException;
import dev.plinth.server.sim.files.DirectoryCheck;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.walio.io.PosixException;
import dev.plinth.walio.io.sim.PowerLossException;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.LongUnaryOperator;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A slot for a member, which crashes and restarts on a simulated disk. Its event loops take turns
 * ({@link LoopSchedule}). Work from outside arrives on its socket's thread.
 */
public final class SimulatedMember implements SimulatedNetwork.Slot, LoopSchedule.Host, StoreSlot {

    /** A resumed process has read its clients' backlog within this time. */
    private static final long BACKLOG_NANOS = 2_000_000;

    private static final long HUNG_DISK_POLL_NANOS = 20 * SimulationOptions.MILLI;

    /** How a process ends. */
    public enum End {
        /** Power loss: unsynced data may be lost. */
        POWER_LOSS,
        /** The process is killed, but the page cache survives. */
        KILL,
        /** A clean shutdown. */
        STOP
    }

    /** Wraps a member's log to plant a bug. */
    public interface LogChange {
        EntryLog of(EntryLog log);
    }

    /** Creates the command-line flags of the member in a slot. */
    public interface Identity {
        List<String> flags(int index, String url);
    }

    /** Stands for the process around a member, where that decides how the member starts. */
    public interface Supervisor {
        /** The process starts. It calls {@link #open} when it is ready. */
        void start();

        /** Returns whether it has expected and handled this failure of {@link #open}. */
        boolean failedToOpen(Exception failure);

        /** The cluster has removed the member. */
        void removed();

        /** The member, or the process without one, has ended. */
        void ended();
    }

    private interface Opening {
        WholeMember open(WholeMember.Surroundings around) throws StartException;
    }

    /** Thrown when the process ended in the middle of its work. */
    private static final class EndedException extends RuntimeException {
        private static final long serialVersionUID = 1L;

        EndedException() {
            super("ended", null, false, false);
        }
    }

    private final int index;
    private final Timeline time;
    private final SimulationOptions options;
    private final Identity identity;
    private final SimulatedNetwork[] network;
    private final CommittedLog committed;
    private final RandomGenerator random;
    private final SimulatedClock clock;
    private final LogChange logChange;
    private final List<Runnable> onEnd = new ArrayList<>();
    private final List<Runnable> afterTurn = new ArrayList<>();
    private final List<Runnable> onStart = new ArrayList<>();

    private SimulatedDisk disk = new SimulatedDisk();
    private ServerConfig config;
    private LogRecord record;
    private @Nullable Joining joining;
    private @Nullable Supervisor supervisor;
    private boolean isDamageExpected;
    private boolean isStopping;
    private boolean isJoinInterrupted;

    /**
     * Counts the members that have used this slot. Each has its own URL and therefore its own ID.
     */
    private int generation;

    private boolean isEnrolled;
    private long memberId;
    private @Nullable WholeMember member;
    private int life;
    private long pausedSince;
    private long pausedUntil;

    /** Work that arrived while the process was paused. */
    private final List<Runnable> held = new ArrayList<>();

    private long hangNanos;

    /**
     * The process whose sync hangs. That call may still be on the stack after the process's end.
     */
    private int hangingLife;

    private boolean isDiskHung;
    private int blockedLoops;
    private long slowUntil;
    private LongUnaryOperator batchNanos = _ -> 0;
    private long batchEnd;
    private @Nullable MemoryCheck memory;
    private @Nullable ForwardedCheck forwarded;
    private boolean isHealed;
    private boolean isErrorExpected;
    private End endWithinCall = End.POWER_LOSS;
    private @Nullable LoopSchedule schedule;
    private @Nullable MemberObserver observer;
    private int crashes;

    public SimulatedMember(
            int index,
            Timeline time,
            SimulationOptions options,
            Identity identity,
            SimulatedNetwork[] network,
            CommittedLog committed,
            LogChange logChange) {
        this.index = index;
        this.time = time;
        this.options = options;
        this.identity = identity;
        this.isEnrolled = index < options.members();
        this.config = WholeMember.config(identity.flags(index, url()));
        this.network = network;
        this.committed = committed;
        this.logChange = logChange;
        this.record = new LogRecord(time, committed);
        this.random = SimulationOptions.generator(options.seed(), 100 + index);
        this.clock = new SimulatedClock(time, 1 + options.drift() * (2 * random.nextDouble() - 1));
    }

    // --- state ---

    /** A random slot that has a member. If all are vacant, any slot. */
    public static <T extends StoreSlot> T any(T[] members, RandomGenerator random) {
        int first = random.nextInt(members.length);
        for (int i = 0; i < members.length; i++) {
            T member = members[(first + i) % members.length];
            if (member.isEnrolled()) {
                return member;
            }
        }
        return members[first];
    }

    @Override
    public int index() {
        return index;
    }

    public LogRecord record() {
        return record;
    }

    private String url() {
        return "http://m%d-%d:2380".formatted(index, generation);
    }

    /** URL of the next member in this slot. */
    String nextUrl() {
        return "http://m%d-%d:2380".formatted(index, generation + 1);
    }

    /** Whether this slot has a member, running or not. */
    @Override
    public boolean isEnrolled() {
        return isEnrolled;
    }

    /** ID of the current or last member in this slot. */
    public long memberId() {
        return memberId;
    }

    /** Starts a new member in this slot, with an empty disk. */
    void join(Joining told) {
        generation++;
        isEnrolled = true;
        joining = told;
        memberId = told.memberId();
        config = WholeMember.config(identity.flags(index, url()));
        disk = new SimulatedDisk();
        record = new LogRecord(time, committed);
        isJoinInterrupted = options.faults().crash();
        start();
    }

    /** Leaves starts and the slot's enrolment to a supervisor. */
    public void superviseBy(Supervisor newSupervisor) {
        supervisor = newSupervisor;
        isEnrolled = false;
    }

    public void enroll(boolean hasMember) {
        isEnrolled = hasMember;
    }

    public ServerConfig config() {
        return config;
    }

    /** Gives the slot an empty disk. No process may run. */
    public void replaceDisk() {
        disk = new SimulatedDisk();
    }

    /** From now on, clients may meet a damaged page here. */
    public void expectDamage() {
        isDamageExpected = true;
    }

    @Override
    public boolean isDamageExpected() {
        return isDamageExpected;
    }

    /** Shuts down a member that was removed from the cluster and frees its slot. */
    void retire() {
        isEnrolled = false;
        time.tell(() -> "member " + index + ": removed and shut down");
        end(End.STOP);
    }

    /** Number of ends without a clean shutdown. */
    public int crashes() {
        return crashes;
    }

    @Override
    public boolean isUp() {
        return member != null;
    }

    /** The running member. Throws if it is down. */
    public WholeMember up() {
        WholeMember present = member;
        if (present == null) {
            throw new IllegalStateException("member " + index + " is down");
        }
        return present;
    }

    /** A readable summary of the member's raft state. */
    public String state() {
        return member == null ? "member " + index + ": down" : observer().state();
    }

    /** Observes the running member. */
    @Override
    public MemberObserver observer() {
        return Objects.requireNonNull(observer);
    }

    @Override
    public OpenedMember opened() {
        return up().opened();
    }

    @Override
    public Lessor lessor() {
        return up().lessor();
    }

    @Override
    public LeaseCalls leases() {
        return up().leases();
    }

    public boolean isLeader() {
        return member != null && observer().isLeader();
    }

    @Override
    public int life() {
        return life;
    }

    public SimulatedClock clock() {
        return clock;
    }

    public SimulatedDisk disk() {
        return disk;
    }

    /** Adds an action that runs at each start, before the first entry is applied. */
    public void onStart(Runnable action) {
        onStart.add(action);
    }

    /** Runs an action once, when the current process ends. */
    @Override
    public void onEnd(Runnable action) {
        onEnd.add(action);
    }

    /** Runs an action after the current turn, when the entries that it applied are recorded. */
    @Override
    public void afterTurn(Runnable action) {
        afterTurn.add(action);
    }

    // --- faults ---

    /** Pauses the process. Whatever is sent to it waits in its sockets until it resumes. */
    public void pause(long nanos) {
        if (member != null && time.now() >= pausedUntil) {
            pausedSince = time.now();
            pausedUntil = time.now() + nanos;
            time.after(nanos, this::resume);
        }
    }

    /** Ends a pause before its time. */
    public void resumeNow() {
        pausedUntil = Math.min(pausedUntil, time.now());
        resume();
    }

    private void resume() {
        if (time.now() < pausedUntil) {
            return;
        }
        List<Runnable> arrived = List.copyOf(held);
        held.clear();
        arrived.forEach(Runnable::run);
        wakeLoops();
    }

    @Override
    public void whenAwake(Runnable action) {
        if (time.now() < pausedUntil) {
            held.add(action);
        } else {
            action.run();
        }
    }

    @Override
    public boolean wasAwakeAt(long nanos) {
        return nanos < pausedSince || nanos >= pausedUntil;
    }

    /** Runs work on the member, unless that process has ended. Waits if the process is paused. */
    @Override
    public void call(int forLife, SimulatedNetwork.Work work) {
        if (time.now() < pausedUntil) {
            held.add(() -> time.after(random.nextLong(BACKLOG_NANOS), () -> run(forLife, work)));
        } else {
            run(forLife, work);
        }
    }

    /** Makes the next sync of the log take this long, unless another one already hangs. */
    public void hangNextSync(long nanos) {
        hangNanos = nanos;
    }

    /** Makes every sync of the log hang from now on, or lets them go on. */
    public void setDiskHung(boolean isHung) {
        isDiskHung = isHung;
    }

    /**
     * Slows down the apply loop for a while.
     *
     * @param nanosOfEntries how long a batch with so many entries takes
     */
    public void slowDownApply(LongUnaryOperator nanosOfEntries, long nanos) {
        batchNanos = nanosOfEntries;
        slowUntil = time.now() + nanos;
    }

    /** The disk, to inject errors. From now on, an injected error may end the member. */
    public SimulatedDisk faultyDisk() {
        isErrorExpected = true;
        return disk;
    }

    /** Crashes the process during one of its next {@code calls} calls that change the disk. */
    public void endWithinCall(int calls, End end) {
        endWithinCall = end;
        disk.faults().losePowerAtCall(random.nextInt(calls));
    }

    /** Cancels all planned faults. */
    void heal() {
        disk.faults().forgetPlans();
        slowUntil = 0;
        hangNanos = 0;
        isHealed = true;
        wakeLoops();
    }

    void startIfDown() {
        if (!isUp() && isEnrolled) {
            start();
        }
    }

    // --- start and end ---

    public void start() {
        if (isEnrolled && supervisor != null) {
            supervisor.start();
        } else if (isEnrolled) {
            open(around -> WholeMember.start(config, joining, around));
        }
    }

    /**
     * Starts the member, as its supervisor has decided.
     *
     * @param plan null if it continues with its files
     */
    public void open(@Nullable ClusterPlan plan) {
        if (plan != null) {
            record = new LogRecord(time, committed);
            isDamageExpected = false;
        }
        open(around -> WholeMember.open(config, plan, around));
    }

    private void open(Opening opening) {
        int ownLife = ++life;
        isErrorExpected = false;
        hangNanos = 0;
        disk.makeDurableDirectory(config.identity().dataDir());
        disk.shareFinishedFiles();
        SimulatedDisk ownDisk = disk;
        WholeMember started;
        try {
            started = opening.open(surroundings(ownLife));
        } catch (StartException | RuntimeException | Error e) {
            startFailed(e, ownDisk);
            return;
        }
        record.found(started.foundEntries());
        member = started;
        memberId = started.member().memberId();
        committed.quorums().has(memberId, record);
        network[0].assign(index, memberId);
        observer =
                new MemberObserver(
                        index,
                        started.opened(),
                        started.lessor(),
                        record,
                        committed,
                        time,
                        clock,
                        options);
        batchEnd = observer.seenApplied();
        memory = new MemoryCheck(index, started, record, options);
        forwarded = new ForwardedCheck(index, started, clock, options);
        started.afterEachBatch(() -> afterBatch(ownLife));
        time.tell(() ->
                "member %d: started, applied %d, revision %d"
                        .formatted(index, batchEnd, started.store().currentRevision()));
        LoopSchedule loops =
                new LoopSchedule(
                        this, time, random, options.syncNanos() * options.slowness(random));
        schedule = loops;
        run(ownLife, () -> onStart.forEach(Runnable::run));
        run(ownLife, () -> started.begin(loops::wake));
        loops.wakeAll();
    }

    private void startFailed(Throwable e, SimulatedDisk ownDisk) {
        if (!isPowerLost(ownDisk)) {
            if (supervisor != null
                    && e instanceof Exception failure
                    && supervisor.failedToOpen(failure)) {
                return;
            }
            throw new Violation("start", e);
        }
        time.tell(() -> "member %d: %s during start-up".formatted(index, endWithinCall));
        ended(endWithinCall);
    }

    private WholeMember.Surroundings surroundings(int ownLife) {
        return new WholeMember.Surroundings(
                disk,
                clock,
                random,
                QuietLog.create(),
                task -> time.after(random.nextLong(1_000_000), () -> call(ownLife, task::run)),
                log ->
                        logChange.of(
                                record.view(log, this::beforeAppend, () -> beforeSync(ownLife))),
                options.limits(),
                () -> time.after(0, () -> leave(ownLife)),
                (receiver, states, sink) -> network[0].connect(index, receiver, states, sink));
    }

    private void leave(int ownLife) {
        if (ownLife != life || member == null) {
            return;
        }
        if (supervisor == null) {
            retire();
        } else {
            supervisor.removed();
        }
    }

    private void beforeAppend(List<Entry> entries) {
        Objects.requireNonNull(memory).appending(entries);
        Objects.requireNonNull(forwarded).appending(entries);
    }

    @Override
    public Message receiving(Message message) {
        Objects.requireNonNull(forwarded).receiving(message);
        List<Entry> entries = message.entries();
        if (isJoinInterrupted && message.type() == MessageType.APP && entries.size() > 1) {
            // A real history takes many messages, and one would hold all of ours.
            return message.toBuilder().entries(entries.subList(0, entries.size() / 2)).build();
        }
        return message;
    }

    private void afterBatch(int ownLife) {
        long entries = up().member().appliedIndex() - batchEnd;
        batchEnd += entries;
        if (isJoinInterrupted && !up().view().members().isEmpty()) {
            isJoinInterrupted = false;
            if (!up().view().members().containsKey(memberId)) {
                afterTurn(() -> interruptJoin(ownLife));
            }
        }
        if (time.now() < slowUntil) {
            block(ownLife, Math.min(slowUntil, time.now() + batchNanos.applyAsLong(entries)));
        }
    }

    /**
     * Kills a new member after a checkpoint of a history in which it does not exist yet. Random
     * crashes seldom hit that short time.
     */
    private void interruptJoin(int ownLife) {
        run(ownLife, () -> up().backend().forceCommit());
        if (ownLife == life) {
            end(End.KILL);
            int ended = life;
            time.after(
                    options.electionNanos(),
                    () -> {
                        if (life == ended) {
                            start();
                        }
                    });
        }
    }

    /** Holds the current loop in the middle of its turn, while everything else goes on. */
    private void block(int ownLife, long until) {
        blockedLoops++;
        try {
            time.passUntil(until);
            while (life == ownLife && time.now() < pausedUntil) {
                time.passUntil(pausedUntil);
            }
        } catch (Violation e) {
            throw e;
        } catch (RuntimeException e) {
            // Another event has thrown it. It must neither end this member nor get lost with it.
            throw new Violation("simulator", e);
        } finally {
            blockedLoops--;
        }
        if (life != ownLife || member == null) {
            throw new EndedException();
        }
    }

    private void beforeSync(int ownLife) {
        if (life == ownLife && member != null) {
            // A sole voter can apply entries and sync their snapshot in one turn, and the record
            // then forgets them.
            observer().recordApplied(member.member().appliedIndex());
        }
        if (isStopping && (isDiskHung || hangNanos > 0)) {
            // A hanging sync would let time pass for loops that have stopped. Raft's is then always
            // due, and the run would advance by nanoseconds.
            hangNanos = 0;
            ended(End.KILL);
            throw new EndedException();
        }
        while (isDiskHung) {
            block(ownLife, time.now() + HUNG_DISK_POLL_NANOS);
        }
        if (hangNanos == 0 || hangingLife == ownLife) {
            return;
        }
        long until = time.now() + hangNanos;
        hangNanos = 0;
        hangingLife = ownLife;
        time.tell(() -> "member %d: a sync hangs until %.3f".formatted(index, until / 1e9));
        block(ownLife, until);
        hangingLife = 0;
        time.tell(() -> "member " + index + ": the sync goes on");
    }

    /** Ends the process, if it runs. */
    public void end(End end) {
        WholeMember present = member;
        if (present == null) {
            return;
        }
        time.tell(() -> "member %d: %s".formatted(index, end));
        if (end == End.STOP && (blockedLoops > 0 || time.now() < pausedUntil)) {
            // It does not get to its shutdown.
            ended(End.KILL);
            return;
        }
        if (end == End.STOP) {
            hangNanos = 0;
            isStopping = true;
            run(life, present::stop);
            isStopping = false;
        }
        if (member != null) {
            ended(end);
        }
    }

    /** Ends a supervisor's process while it has no member. */
    public void endWithoutMember(End end) {
        ended(end);
    }

    private void ended(End end) {
        WholeMember present = member;
        if (present != null) {
            // A checkpoint may have what a turn has applied, although that turn never ends.
            observer().recordApplied(present.member().appliedIndex());
            Objects.requireNonNull(schedule).end();
        }
        member = null;
        life++;
        network[0].disconnect(index);
        SimulatedDisk old = disk;
        endWithinCall = End.POWER_LOSS;
        disk = end == End.POWER_LOSS ? old.crash(random.nextLong()) : old.kill();
        crashes += end == End.STOP ? 0 : 1;
        if (present != null && end != End.STOP) {
            present.drop();
        }
        old.endProcess();
        DirectoryCheck.afterEnd(old, disk, config, isDamageExpected);
        if (supervisor != null) {
            supervisor.ended();
        }
        resumeNow();
        List<Runnable> told = List.copyOf(onEnd);
        onEnd.clear();
        afterTurn.clear();
        told.forEach(Runnable::run);
    }

    @Override
    public void run(int forLife, SimulatedNetwork.Work work) {
        if (forLife != life || member == null) {
            return;
        }
        try {
            member.onSocket(() -> runUnchecked(work));
        } catch (Violation e) {
            throw e;
        } catch (EndedException e) {
            return;
        } catch (RuntimeException | Error e) {
            failed(forLife, e);
            return;
        }
        if (forLife == life) {
            afterWork();
        }
    }

    private static void runUnchecked(SimulatedNetwork.Work work) {
        try {
            work.run();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void failed(int forLife, Throwable e) {
        if (forLife != life || member == null) {
            return;
        }
        if (isPowerLost(disk)) {
            time.tell(() -> "member %d: %s during a call".formatted(index, endWithinCall));
            ended(endWithinCall);
        } else if (isErrorExpected && hasInjectedError(e)) {
            time.tell(() -> "member " + index + ": crashes after an injected error");
            ended(End.KILL);
            if (isHealed && supervisor == null) {
                // A pause has delayed the crash, and nobody else restarts members any more.
                time.after(SimulationOptions.MILLI, this::startIfDown);
            }
        } else {
            throw new Violation("member " + index + " failed", e);
        }
    }

    private static boolean hasInjectedError(Throwable e) {
        for (Throwable at = e; at != null; at = at.getCause()) {
            if (at instanceof PosixException) {
                return true;
            }
        }
        return false;
    }

    private static boolean isPowerLost(SimulatedDisk disk) {
        try {
            return !disk.exists(java.nio.file.Path.of("/"));
        } catch (PowerLossException _) {
            return true;
        }
    }

    // --- turns ---

    private void wakeLoops() {
        if (member != null) {
            Objects.requireNonNull(schedule).wakeAll();
        }
    }

    @Override
    public boolean isAwake() {
        return time.now() >= pausedUntil;
    }

    @Override
    public int runTurn(Loop loop) {
        int ownLife = life;
        Agent agent = up().agent(loop);
        int[] done = new int[1];
        run(ownLife, () -> done[0] = agent.doWork());
        if (ownLife == life && done[0] > 0) {
            time.fact(1000L * loop.name().hashCode() + index, done[0], observer().seenApplied());
        }
        return done[0];
    }

    @Override
    public long idleNanos(Loop loop, int turns) {
        long nanos = up().agent(loop).idleNanosMax();
        return nanos == Long.MAX_VALUE ? nanos : clock.toReal(nanos * turns);
    }

    private void afterWork() {
        observer().look();
        if (!afterTurn.isEmpty()) {
            List<Runnable> told = List.copyOf(afterTurn);
            afterTurn.clear();
            told.forEach(Runnable::run);
        }
    }
}
