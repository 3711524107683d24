package dev.plinth.server.sim;

import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.raft.Entry;
import dev.plinth.raft.Message;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.boot.WholeMember.Joining;
import dev.plinth.server.boot.WholeMember.Loop;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.formation.ClusterPlan;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.replication.consensus.EntryLog;
import dev.plinth.server.replication.consensus.StoredIndex.NotStoredException;
import dev.plinth.server.replication.member.LeaseCalls;
import dev.plinth.server.sim.files.DirectoryCheck;
import dev.plinth.server.sim.process.EndedException;
import dev.plinth.server.sim.process.JoinInterruption;
import dev.plinth.server.sim.process.Pause;
import dev.plinth.server.sim.process.Stalls;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.walio.io.PosixException;
import dev.plinth.walio.io.sim.PowerLossException;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A slot for a member, which crashes and restarts on a simulated disk. Its event loops take turns
 * ({@link LoopSchedule}). Work from outside arrives on its socket's thread.
 */
public final class SimulatedMember implements SimulatedNetwork.Slot, LoopSchedule.Host, StoreSlot {

    /** A resumed process has read its clients' backlog within this time. */
    private static final long BACKLOG_NANOS = 2_000_000;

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

    private final int index;
    private final Timeline time;
    private final SimulationOptions options;
    private final Identity identity;
    private final SimulatedNetwork[] network;
    private final CommittedLog committed;
    private final RandomGenerator random;
    private final SimulatedClock clock;
    private final LogChange logChange;
    private final Pause pause;
    private final Stalls stalls;
    private final JoinInterruption joinInterruption;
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

    /**
     * Counts the members that have used this slot. Each has its own URL and therefore its own ID.
     */
    private int generation;

    private boolean isEnrolled;
    private long memberId;
    private @Nullable WholeMember member;
    private int life;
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
        this.pause = new Pause(time, this::wakeLoops);
        this.stalls = new Stalls(index, time, pause, this::isAlive);
        this.joinInterruption = new JoinInterruption(this, time, options.electionNanos());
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
        joinInterruption.plan(options.faults().crash());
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
        if (member != null) {
            pause.begin(nanos);
        }
    }

    /** Ends a pause before its time. */
    public void resumeNow() {
        pause.end();
    }

    @Override
    public void whenAwake(Runnable action) {
        pause.whenAwake(action);
    }

    @Override
    public boolean wasAwakeAt(long nanos) {
        return pause.wasAwakeAt(nanos);
    }

    /** Runs work on the member, unless that process has ended. Waits if the process is paused. */
    @Override
    public void call(int forLife, SimulatedNetwork.Work work) {
        if (pause.isAwake()) {
            run(forLife, work);
        } else {
            pause.whenAwake(
                    () -> time.after(random.nextLong(BACKLOG_NANOS), () -> run(forLife, work)));
        }
    }

    /** Makes syncs hang, or slows down the apply loop. */
    public Stalls stalls() {
        return stalls;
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
        stalls.heal();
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
        stalls.cancelHang();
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
        options.writeBufferBytes().ifPresent(bytes -> started.backend().limitBuffer(() -> bytes));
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
        if (!isAlive(ownLife)) {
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
        return joinInterruption.receiving(message);
    }

    private void afterBatch(int ownLife) {
        long entries = up().member().appliedIndex() - batchEnd;
        batchEnd += entries;
        joinInterruption.afterBatch(ownLife);
        stalls.afterBatch(ownLife, entries);
    }

    private boolean isAlive(int ownLife) {
        return life == ownLife && member != null;
    }

    private void beforeSync(int ownLife) {
        if (isAlive(ownLife)) {
            // A sole voter can apply entries and sync their snapshot in one turn, and the record
            // then forgets them.
            observer().recordApplied(member().appliedIndex());
        }
        if (isStopping && stalls.wouldHoldSync()) {
            // A hanging sync would let time pass for loops that have stopped. Raft's is then always
            // due, and the run would advance by nanoseconds.
            stalls.cancelHang();
            ended(End.KILL);
            throw new EndedException();
        }
        stalls.beforeSync(ownLife);
    }

    /** Ends the process, if it runs. */
    public void end(End end) {
        WholeMember present = member;
        if (present == null) {
            return;
        }
        time.tell(() -> "member %d: %s".formatted(index, end));
        if (end == End.STOP && (stalls.holdsLoop() || !pause.isAwake())) {
            // It does not get to its shutdown.
            ended(End.KILL);
            return;
        }
        if (end == End.STOP) {
            stalls.cancelHang();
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
        if (!isAlive(forLife)) {
            return;
        }
        try {
            up().onSocket(() -> runUnchecked(work));
        } catch (Violation e) {
            throw e;
        } catch (EndedException e) {
            return;
        } catch (NotStoredException e) {
            // A real thread would wait for the log, and this one cannot.
            time.after(Stalls.LOG_POLL_NANOS, () -> call(forLife, work));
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
        if (!isAlive(forLife)) {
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
        return pause.isAwake();
    }

    @Override
    public int runTurn(Loop loop) {
        int ownLife = life;
        Agent agent = up().agent(loop);
        int[] done = new int[1];
        run(ownLife, () -> done[0] = doWork(loop, agent));
        if (ownLife == life && done[0] > 0) {
            time.fact(1000L * loop.name().hashCode() + index, done[0], observer().seenApplied());
        }
        return done[0];
    }

    private int doWork(Loop loop, Agent agent) {
        try {
            return agent.doWork();
        } catch (NotStoredException e) {
            if (loop != Loop.COMMITTER && loop != Loop.COMPACTOR) {
                throw new Violation("the loop " + loop + " waits for the log", e);
            }
            LoopSchedule loops = Objects.requireNonNull(schedule);
            time.after(Stalls.LOG_POLL_NANOS, () -> loops.wake(loop));
            return 0;
        }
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
