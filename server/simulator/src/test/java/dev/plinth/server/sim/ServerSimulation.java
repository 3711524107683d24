package dev.plinth.server.sim;

import dev.plinth.server.sim.SimulatedMember.End;
import dev.plinth.server.sim.SimulatedMember.LogChange;
import dev.plinth.server.sim.availability.LastingFaults;
import dev.plinth.server.sim.availability.ProgressCheck;
import dev.plinth.server.sim.availability.WarmLeaderCheck;
import dev.plinth.server.sim.backup.SimulatedBackups;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One run of the simulation. A cluster of complete members serves clients, first with faults, then
 * without; in some runs, a minority keeps its faults for a while in between. Each healthy member
 * must serve every kind of call. At the end, it checks that every response was correct and that no
 * acknowledged write is lost.
 */
final class ServerSimulation {

    /** Slots for members that join later. */
    private static final int SPARE_SLOTS = 2;

    private static final long STEP_NANOS = 100 * SimulationOptions.MILLI;
    private static final long PURGE_NANOS = 300 * SimulationOptions.MILLI;
    private static final long QUIET_LIMIT_NANOS = 120 * SimulationOptions.SECOND;

    /** The pause after each batch of a compaction, as {@link LoopSchedule} stretches it. */
    private static final long COMPACTION_STEP_NANOS = 50 * SimulationOptions.MILLI;

    /** Number of responses that clients must get after the last fault, before they stop. */
    private static final int CALM_RESPONSES = 20;

    /** How many entries a member may lag behind while clients write. */
    private static final int LAG_MAX = 50;

    /** After how many election timeouts clients ease the load on members with tiny limits. */
    private static final int OVERLOAD_ELECTIONS = 10;

    /** Statistics of a run. */
    record Totals(
            long events,
            long hash,
            int answered,
            int asked,
            int crashes,
            int faults,
            int snapshots,
            int expiredLeases,
            long watchedEvents,
            int restores,
            long revision,
            long simulatedNanos) {}

    private final SimulationOptions options;
    private final Timeline time;
    private final CommittedLog committed = new CommittedLog();
    private final SimulatedMember[] members;
    private final SimulatedNetwork network;
    private final History history;
    private final List<SimulatedClient> clients = new ArrayList<>();
    private final List<SimulatedWatcher> watchers = new ArrayList<>();
    private final Workload workload;
    private final SimulatedClient holder;
    private final SimulatedClient prober;
    private final Nemesis nemesis;
    private final Operator operator;
    private final SimulatedBackups backups;
    private int restores;
    private int expiredLeases;
    private long watchedEvents;

    /**
     * @param trace receives the readable trace; null for none
     */
    ServerSimulation(SimulationOptions options, @Nullable Consumer<String> trace) {
        this(options, trace, log -> log);
    }

    /**
     * @param logChange plants a bug between the members and their logs
     */
    ServerSimulation(
            SimulationOptions options, @Nullable Consumer<String> trace, LogChange logChange) {
        this.options = options;
        this.time = new Timeline(trace);
        this.members = new SimulatedMember[options.members() + SPARE_SLOTS];
        SimulatedNetwork[] later = new SimulatedNetwork[1];
        for (int i = 0; i < members.length; i++) {
            members[i] =
                    new SimulatedMember(
                            i, time, options, options::clusterFlags, later, committed, logChange);
        }
        this.network = new SimulatedNetwork(time, options, members);
        later[0] = network;
        this.history = new History(committed);
        this.workload = new Workload(options, history, options.isLikeKubernetes());
        for (int i = 0; i < options.clients(); i++) {
            clients.add(new SimulatedClient(i, time, options, members, workload, history, false));
        }
        this.holder =
                new SimulatedClient(
                        clients.size(), time, options, members, workload, history, true);
        clients.add(holder);
        this.prober =
                new SimulatedClient(
                        clients.size(), time, options, members, workload, history, false);
        for (int i = 0; i < options.watchers(); i++) {
            watchers.add(new SimulatedWatcher(i, time, options, members, history));
        }
        this.nemesis = new Nemesis(time, options, members, network, clients.getFirst()::flood);
        this.backups = new SimulatedBackups(time, options, members, committed);
        this.operator = new Operator(time, options, members, committed.quorums());
    }

    /** The current members, running or not. */
    private List<SimulatedMember> present() {
        return Arrays.stream(members).filter(SimulatedMember::isEnrolled).toList();
    }

    /** A server purges every 30 seconds, which few runs last. */
    private void purgeOften() {
        for (SimulatedMember member : members) {
            member.call(member.life(), () -> member.up().purgeLog());
        }
        time.after(PURGE_NANOS, this::purgeOften);
    }

    /** Runs to the end, or throws the first {@link Violation}. */
    Totals run() {
        try {
            for (SimulatedMember member : members) {
                member.start();
            }
            clients.forEach(SimulatedClient::start);
            watchers.forEach(SimulatedWatcher::start);
            if (options.lacksOldEntries()) {
                nemesis.addStragglers();
                purgeOften();
            }
            if (options.hasSlowLinks()) {
                nemesis.addSlowLinks();
            }
            if (options.faults().diskError()) {
                nemesis.addFailedInstalls();
            }
            nemesis.start();
            if (!options.hasLastingFaults()) {
                // A majority of today's members would mean nothing after a change.
                operator.start();
            }
            time.passUntil(options.faultNanos());
            time.tell(() -> "no more faults");
            nemesis.stop();
            // An error that has already struck may end its member only at the next turn.
            time.passUntil(time.now() + SimulationOptions.MILLI);
            nemesis.stop();
            backups.calm();
            operator.stop();
            holder.stop();
            if (options.hasLastingFaults()) {
                LastingFaults faults = new LastingFaults(time, options, present(), network);
                requireService(faults.inject(), faults::repair);
            }
            int calm = history.answered() + CALM_RESPONSES;
            await("requests are answered", () -> history.answered() >= calm);
            await("added members run and removed ones do not", operator::isSettled);
            await("members are up to date under load", this::isKeepingUp);
            if (!options.hasLastingFaults()) {
                requireService(present(), () -> {});
            }
            clients.forEach(SimulatedClient::stop);
            await("clients have their answers", this::isQuiet);
            await("leases have ended", this::isWithoutLeases);
            awaitBackup();
            backups.stop();
            await("members have applied the same entries", this::isInStep);
            watchers.forEach(SimulatedWatcher::steady);
            // A slow request may have added another member in the meantime.
            await(
                    "watchers have all events, and members have applied the same entries",
                    () -> isWatched() && operator.isSettled() && isInStep());
            checkEnd();
            if (options.hasColdMembers()) {
                new WarmLeaderCheck(time, options, present(), network.coldPeriods()).check();
            }
            return totals();
        } finally {
            for (SimulatedMember member : members) {
                member.end(End.POWER_LOSS);
            }
        }
    }

    private void requireService(List<SimulatedMember> healthy, Runnable afterwards) {
        ProgressCheck check = new ProgressCheck(time, options, healthy, prober, workload);
        check.start(afterwards);
        if (options.catchUpBytes() < Workload.entryBytesMax(options)) {
            // A leader that keeps less than one entry sends a busy follower one snapshot after the
            // other, and each of them ends the follower's writes. Only less load can end that.
            time.after(
                    OVERLOAD_ELECTIONS * options.electionNanos(),
                    () -> {
                        if (!check.isPassed()) {
                            clients.forEach(client -> client.slowDown(options.electionNanos()));
                        }
                    });
        }
        await("the probes are served", check::isPassed);
    }

    private Totals totals() {
        int crashes = 0;
        for (SimulatedMember member : members) {
            crashes += member.crashes();
        }
        return new Totals(
                time.happened(),
                time.hash(),
                history.answered(),
                history.operations().size(),
                crashes,
                nemesis.done(),
                network.snapshots(),
                expiredLeases,
                watchedEvents,
                restores,
                present().getFirst().up().store().currentRevision(),
                time.now());
    }

    /** A full copy that is resumed waits for the compaction, whose batches may be tiny. */
    private void awaitBackup() {
        long batches = committed.lastIndex() / options.compactionBatch();
        long compactedAt = time.now() + batches * COMPACTION_STEP_NANOS;
        while (time.now() < compactedAt && isCompacting()) {
            if (backups.isUpToDate()) {
                return;
            }
            time.passUntil(time.now() + STEP_NANOS);
        }
        await("the backup has the newest revision", backups::isUpToDate);
    }

    private boolean isCompacting() {
        return present().stream()
                .filter(SimulatedMember::isLeader)
                .anyMatch(leader ->
                        !leader.up().store().compactionBarrier().toCompletableFuture().isDone());
    }

    private void await(String what, BooleanSupplier condition) {
        long limit = time.now() + QUIET_LIMIT_NANOS;
        while (!condition.getAsBoolean()) {
            if (time.now() > limit) {
                for (SimulatedMember member : members) {
                    time.tell(member::state);
                }
                throw new Violation("liveness", "not within two minutes: " + what);
            }
            time.passUntil(time.now() + STEP_NANOS);
        }
    }

    private boolean isQuiet() {
        return clients.stream().allMatch(SimulatedClient::isIdle);
    }

    /** Members that were down must catch up while clients keep writing. */
    private boolean isKeepingUp() {
        for (SimulatedMember member : present()) {
            if (!member.isUp()
                    || member.up().member().appliedIndex() < committed.lastIndex() - LAG_MAX) {
                return false;
            }
        }
        return true;
    }

    private boolean isInStep() {
        TreeSet<Long> applied = new TreeSet<>();
        for (SimulatedMember member : present()) {
            if (!member.isUp()) {
                return false;
            }
            applied.add(member.up().member().appliedIndex());
            applied.add(member.up().member().committedIndex());
            applied.add(member.up().member().storedIndex());
        }
        return applied.size() == 1 && applied.first() == committed.lastIndex();
    }

    /** Leases expire by themselves now because clients no longer renew them. */
    private boolean isWithoutLeases() {
        for (SimulatedMember member : present()) {
            if (!member.isUp() || !member.up().lessor().leases().isEmpty()) {
                return false;
            }
        }
        return true;
    }

    private boolean isWatched() {
        long revision = present().getFirst().up().store().currentRevision();
        boolean isDone = true;
        for (SimulatedWatcher watcher : watchers) {
            isDone &= watcher.hasReached(revision);
        }
        return isDone;
    }

    private void checkEnd() {
        StoreModel model = new StoreModel(options.minTtlSeconds());
        new HistoryCheck(model, committed, history.operations()).check();
        WatchCheck watches = new WatchCheck(model);
        for (SimulatedWatcher watcher : watchers) {
            watches.check(watcher);
            watcher.stretches().forEach(stretch -> watchedEvents += stretch.events().size());
        }
        expiredLeases = new LeaseCheck(options, committed, history.operations()).check();
        for (SimulatedMember member : present()) {
            new MemberCheck(member, model).check();
        }
        MemberCheck.checkHashes(present(), model);
        restores = backups.check(new StoreModel(options.minTtlSeconds()));
    }
}
