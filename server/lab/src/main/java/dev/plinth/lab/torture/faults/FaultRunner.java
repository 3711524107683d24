package dev.plinth.lab.torture.faults;

import dev.plinth.lab.torture.cluster.ActiveKeyspace;
import dev.plinth.lab.torture.cluster.BackupFolder;
import dev.plinth.lab.torture.cluster.TakeOverKill;
import dev.plinth.lab.torture.cluster.TortureCluster;
import dev.plinth.lab.torture.cluster.TortureMember;
import dev.plinth.lab.torture.history.Violations;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;

/**
 * Injects the faults of a torture round on schedule, each on its own thread. It undoes each fault
 * after its time, and reports a violation if a member does not recover.
 */
public final class FaultRunner {
    private static final Duration RECOVERY_TIMEOUT = Duration.ofMinutes(3);
    private static final Duration STOP_TIMEOUT = Duration.ofMinutes(1);

    /** The rule that a member breaks if it does not recover. */
    private static final String MEMBERS_COME_BACK = "every member comes back";

    private final TortureCluster cluster;
    private final List<ActiveKeyspace> keyspaces;
    private final FaultLog faultLog;
    private final Violations violations;
    private final LongSupplier clock;
    private final Consumer<String> progress;
    private final long roundEndNanos;
    private final List<Thread> threads = new ArrayList<>();
    private volatile boolean isOverloaded;

    /**
     * Lets only one fault at a time destroy data, because the cluster may lose its majority if two
     * members lose theirs.
     */
    private final ReentrantLock dataLossLock = new ReentrantLock();

    /**
     * Creates a runner that has not started yet.
     *
     * @param keyspaces the keyspaces whose files a fault may damage
     * @param clock nanoseconds since the start of the round
     * @param progress receives a line for each fault
     * @param roundEndNanos when to start undoing the last faults, on the same clock
     */
    public FaultRunner(
            TortureCluster cluster,
            List<ActiveKeyspace> keyspaces,
            FaultLog faultLog,
            Violations violations,
            LongSupplier clock,
            Consumer<String> progress,
            long roundEndNanos) {
        this.cluster = cluster;
        this.keyspaces = keyspaces;
        this.faultLog = faultLog;
        this.violations = violations;
        this.clock = clock;
        this.progress = progress;
        this.roundEndNanos = roundEndNanos;
    }

    /** Notes that the round's traffic overloads the members on purpose. */
    public void expectOverload() {
        isOverloaded = true;
    }

    /**
     * Starts each fault at its time. Returns when the last one has started, or at the end of the
     * round.
     *
     * @param faults the faults of the plan, in the order of their times
     * @param startNanos the time on the round's clock from which the faults' times count
     */
    public void run(List<Fault> faults, long startNanos) throws InterruptedException {
        for (Fault fault : faults) {
            long at = startNanos + fault.at().toNanos();
            long wait = at - clock.getAsLong();
            if (at >= roundEndNanos) {
                return;
            }
            if (wait > 0) {
                Thread.sleep(Duration.ofNanos(wait));
            }
            // Virtual threads that wait for a frozen disk could occupy all carriers, and then none
            // would be left to thaw it.
            threads.add(Thread.ofPlatform().daemon().start(() -> inject(fault)));
        }
    }

    /** Waits until all faults are undone. After a while it gives up and reports a violation. */
    public void awaitEnd() throws InterruptedException {
        long deadlineNanos = System.nanoTime() + 2 * RECOVERY_TIMEOUT.toNanos();
        for (Thread thread : threads) {
            if (!thread.join(Duration.ofNanos(Math.max(1, deadlineNanos - System.nanoTime())))) {
                thread.interrupt();
                thread.join();
                violations.addAt(
                        clock.getAsLong(),
                        MEMBERS_COME_BACK,
                        String.format(
                                Locale.ROOT,
                                "a fault could not be undone in %d s. %s",
                                2 * RECOVERY_TIMEOUT.toSeconds(),
                                cluster.lastRefusal()));
            }
        }
    }

    private void inject(Fault fault) {
        try {
            if (fault.kind() == Fault.Kind.ROLLING_RESTART) {
                for (TortureMember member : cluster.members()) {
                    inject(fault, member);
                }
            } else {
                inject(fault, chooseVictim(fault));
            }
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        } catch (IOException e) {
            violations.addAt(clock.getAsLong(), MEMBERS_COME_BACK, fault + ": " + e.getMessage());
        }
    }

    /**
     * Returns the member that the plan names, or another one if that member cannot have this kind
     * of fault.
     */
    private TortureMember chooseVictim(Fault fault) {
        List<TortureMember> members = cluster.members();
        TortureMember victim =
                fault.victim() == Fault.LEADER
                        ? cluster.leader().orElse(members.getFirst())
                        : members.get(fault.victim());
        if (fault.kind().takesOver() && !victim.canBeTakenOver()) {
            return members.stream().filter(TortureMember::canBeTakenOver).findFirst().orElseThrow();
        }
        // For the fault FULL_DISK, one member may have a small disk in memory. That disk cannot be
        // frozen, so choose the next member.
        return fault.kind().freezesDisk() && !victim.canFreezeDisk()
                ? members.get((members.indexOf(victim) + 1) % members.size())
                : victim;
    }

    private void inject(Fault fault, TortureMember victim)
            throws IOException, InterruptedException {
        if (!fault.kind().isExclusive()) {
            // This kind of fault needs no lock, because the member may have another fault at the
            // same time.
            injectAndLog(fault, victim);
            return;
        }
        victim.faultLock.lockInterruptibly();
        try {
            injectAndLog(fault, victim);
        } finally {
            victim.faultLock.unlock();
        }
    }

    private void injectAndLog(Fault fault, TortureMember victim)
            throws IOException, InterruptedException {
        long begin = clock.getAsLong();
        if (begin >= roundEndNanos) {
            // The member's previous fault took until the end of the round.
            return;
        }
        String description = fault.describe(victim.name());
        if (fault.kind() == Fault.Kind.DAMAGE) {
            description += Damage.of(fault, keyspaces).describe();
        }
        if (fault.kind() == Fault.Kind.KILLED_TAKE_OVER) {
            description += takeOverKillOf(fault).describe();
        }
        report(begin, description);
        int faultId = faultLog.recordBegin(victim.name(), description, fault.kind(), begin);
        try {
            injectAndUndo(fault, victim, () -> faultLog.recordUndone(faultId, clock.getAsLong()));
        } finally {
            faultLog.recordEnd(faultId, clock.getAsLong());
        }
    }

    /**
     * Injects a fault, lets it last, and undoes it.
     *
     * @param onUndone is called between undoing the fault and waiting for the member to recover. It
     *     is not called for damage, nor for the faults without such a wait
     */
    private void injectAndUndo(Fault fault, TortureMember victim, Runnable onUndone)
            throws IOException, InterruptedException {
        switch (fault.kind()) {
            case KILL -> {
                victim.kill();
                sleepForLengthOf(fault);
                victim.startAgain();
                onUndone.run();
                awaitServing(victim);
            }
            case PAUSE -> {
                victim.pause();
                try {
                    sleepForLengthOf(fault);
                } finally {
                    victim.resume();
                }
            }
            case PARTITION -> {
                List<String> names = cluster.members().stream().map(TortureMember::name).toList();
                boolean isOneWay = fault.direction() == Fault.Direction.INCOMING;
                Runnable heal = cluster.network().partition(victim.name(), names, isOneWay);
                try {
                    sleepForLengthOf(fault);
                } finally {
                    heal.run();
                }
            }
            case RESET -> {
                try {
                    if (fault.direction() != Fault.Direction.OUTGOING) {
                        cluster.refuseIncoming(victim);
                    }
                    if (fault.direction() != Fault.Direction.INCOMING) {
                        cluster.refuseOutgoing(victim);
                    }
                    sleepForLengthOf(fault);
                } finally {
                    cluster.allowConnections(victim);
                }
            }
            case ROLLING_RESTART -> {
                if (!victim.stop(STOP_TIMEOUT)) {
                    violations.addAt(
                            clock.getAsLong(), "a member exits when asked to", victim + " did not");
                }
                victim.startAgain();
                onUndone.run();
                awaitServing(victim);
            }
            case TAKE_OVER, KILLED_TAKE_OVER -> {
                takeOver(fault, victim);
                onUndone.run();
                awaitServing(victim);
            }
            case FULL_DISK -> {
                victim.fillDisk();
                try {
                    sleepForLengthOf(fault);
                } finally {
                    victim.freeDiskSpace();
                    victim.recoverFromFullDisk();
                }
                onUndone.run();
                awaitServing(victim);
            }
            case HUNG_DISK -> {
                try (var _ = victim.freezeDisk()) {
                    sleepForLengthOf(fault);
                }
            }
            case STUTTERING_DISK -> stutter(fault, victim);
            case SLOW_LINK -> slowDown(fault, List.of(victim));
            case SLOW_NETWORK -> slowDown(fault, cluster.members());
            case FLOOD -> {
                Flood.fill(victim, () -> clock.getAsLong() < roundEndNanos);
                sleepForLengthOf(fault);
                Flood.deleteKeys(cluster.members());
            }
            case BACKUP_OUTAGE -> {
                BackupFolder backup = Objects.requireNonNull(cluster.automation().backup());
                backup.beginOutage();
                try {
                    sleepForLengthOf(fault);
                } finally {
                    backup.endOutage();
                }
            }
            case DAMAGE -> {
                dataLossLock.lockInterruptibly();
                try {
                    if (clock.getAsLong() < roundEndNanos) {
                        Damage.of(fault, keyspaces)
                                .inflict(victim, cluster.automation().hasAutopilot());
                        awaitServing(victim);
                    }
                } finally {
                    dataLossLock.unlock();
                }
            }
            case REPLACE -> {
                dataLossLock.lockInterruptibly();
                try {
                    victim.kill();
                    cluster.replace(victim);
                    onUndone.run();
                    awaitServing(victim);
                    for (ActiveKeyspace keyspace : keyspaces) {
                        String problem = keyspace.awaitAllReplicas();
                        if (problem != null) {
                            throw new IOException(problem);
                        }
                    }
                } finally {
                    dataLossLock.unlock();
                }
            }
        }
    }

    /**
     * Accepts a refusal or a delay that another fault or an overload explains. The process that is
     * left must then serve.
     */
    private void takeOver(Fault fault, TortureMember victim)
            throws IOException, InterruptedException {
        long begin = clock.getAsLong();
        try {
            victim.takeOver(fault.kind() == Fault.Kind.TAKE_OVER ? null : takeOverKillOf(fault));
        } catch (IOException e) {
            long end = clock.getAsLong();
            boolean isSlow = TakeOverRefusals.wasTooSlow(victim::hasLogged);
            boolean isFull = TakeOverRefusals.namesFullQuota(victim::hasLogged);
            String cause =
                    TakeOverRefusals.findCause(
                                    victim.name(), victim::hasLogged, begin, end, faultLog.all())
                            .map(each -> each.kind().cliName())
                            .or(() ->
                                    Optional.of("the overload").filter(_ -> isSlow && isOverloaded))
                            .or(() -> Optional.of("its full quota").filter(_ -> isFull))
                            .orElseThrow(() -> e);
            String outcome = isSlow ? " was too slow for" : " refused";
            report(end, victim + outcome + " its take-over because of " + cause);
        }
    }

    private void report(long nanos, String event) {
        progress.accept(String.format(Locale.ROOT, "%7.1f s  %s", nanos / 1e9, event));
    }

    /**
     * Chooses which process of a take-over to kill, and when. The choice depends only on the
     * fault's start time, so the same seed repeats it.
     */
    private static TakeOverKill takeOverKillOf(Fault fault) {
        return TakeOverKill.of(fault.at().toMillis());
    }

    private void stutter(Fault fault, TortureMember victim)
            throws IOException, InterruptedException {
        long end = clock.getAsLong() + fault.length().toNanos();
        for (Stutter.Stop stop : fault.stutter().stops(fault.length())) {
            if (clock.getAsLong() >= Math.min(end, roundEndNanos)) {
                return;
            }
            try (var _ = victim.freezeDisk()) {
                sleepFor(stop.length());
                // Leave the kill out if the member has another fault, which may wait for the disk.
                Duration downtime = stop.downtime();
                if (downtime != null && victim.faultLock.tryLock()) {
                    try {
                        injectAndLog(fault.asKill(downtime), victim);
                    } finally {
                        victim.faultLock.unlock();
                    }
                }
            }
            sleepFor(stop.gap());
        }
    }

    private void slowDown(Fault fault, List<TortureMember> victims) throws InterruptedException {
        Set<String> names = victims.stream().map(TortureMember::name).collect(Collectors.toSet());
        cluster.network().addSlowdown(names, fault.slowdown());
        try {
            sleepForLengthOf(fault);
        } finally {
            cluster.network().removeSlowdown(names, fault.slowdown());
        }
    }

    /** Waits until the fault or the round is over. */
    private void sleepForLengthOf(Fault fault) throws InterruptedException {
        sleepFor(fault.length());
    }

    /** Waits for this time, or until the round is over. */
    private void sleepFor(Duration time) throws InterruptedException {
        long left = Math.min(time.toNanos(), roundEndNanos - clock.getAsLong());
        if (left > 0) {
            Thread.sleep(Duration.ofNanos(left));
        }
    }

    private void awaitServing(TortureMember victim) throws InterruptedException {
        if (!victim.awaitServing(RECOVERY_TIMEOUT)) {
            violations.addAt(
                    clock.getAsLong(),
                    MEMBERS_COME_BACK,
                    String.format(
                            Locale.ROOT,
                            "%s did not serve within %d s; its log ends with\n%s",
                            victim,
                            RECOVERY_TIMEOUT.toSeconds(),
                            victim.endOfLog()));
        }
    }
}
