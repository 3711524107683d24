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
    private static final Duration RECOVERY_LIMIT = Duration.ofMinutes(3);
    private static final Duration STOP_LIMIT = Duration.ofMinutes(1);

    /** The rule that a member breaks if it does not recover. */
    private static final String MEMBERS_COME_BACK = "every member comes back";

    private final TortureCluster cluster;
    private final List<ActiveKeyspace> keyspaces;
    private final FaultLog disturbances;
    private final Violations violations;
    private final LongSupplier clock;
    private final Consumer<String> progress;
    private final long end;
    private final List<Thread> threads = new ArrayList<>();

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
     * @param end when to start undoing the last faults, on the same clock
     */
    public FaultRunner(
            TortureCluster cluster,
            List<ActiveKeyspace> keyspaces,
            FaultLog disturbances,
            Violations violations,
            LongSupplier clock,
            Consumer<String> progress,
            long end) {
        this.cluster = cluster;
        this.keyspaces = keyspaces;
        this.disturbances = disturbances;
        this.violations = violations;
        this.clock = clock;
        this.progress = progress;
        this.end = end;
    }

    /**
     * Starts each fault at its time. Returns when the last one has started, or at the end of the
     * round.
     *
     * @param faults the faults of the plan, in the order of their times
     * @param begin the time on the round's clock from which the faults' times count
     */
    public void run(List<Fault> faults, long begin) throws InterruptedException {
        for (Fault fault : faults) {
            long at = begin + fault.at().toNanos();
            long wait = at - clock.getAsLong();
            if (at >= end) {
                return;
            }
            if (wait > 0) {
                Thread.sleep(Duration.ofNanos(wait));
            }
            threads.add(Thread.ofVirtual().start(() -> inject(fault)));
        }
    }

    /** Waits until all faults are undone. After a while it gives up and reports a violation. */
    public void awaitEnd() throws InterruptedException {
        long limit = System.nanoTime() + 2 * RECOVERY_LIMIT.toNanos();
        for (Thread thread : threads) {
            if (!thread.join(Duration.ofNanos(Math.max(1, limit - System.nanoTime())))) {
                thread.interrupt();
                thread.join();
                violations.addAt(
                        clock.getAsLong(),
                        MEMBERS_COME_BACK,
                        String.format(
                                Locale.ROOT,
                                "a fault could not be undone in %d s. %s",
                                2 * RECOVERY_LIMIT.toSeconds(),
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
                inject(fault, victim(fault));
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
    private TortureMember victim(Fault fault) {
        List<TortureMember> members = cluster.members();
        TortureMember victim =
                fault.victim() == Fault.LEADER
                        ? cluster.leader().orElse(members.getFirst())
                        : members.get(fault.victim());
        if (fault.kind().takesOver() && !victim.canBeTakenOver()) {
            return members.stream().filter(TortureMember::canBeTakenOver).findFirst().orElseThrow();
        }
        // One member may have the small disk of full-disk, which is in memory and cannot be frozen.
        return fault.kind() == Fault.Kind.HUNG_DISK && !victim.canFreezeDisk()
                ? members.get((members.indexOf(victim) + 1) % members.size())
                : victim;
    }

    private void inject(Fault fault, TortureMember victim)
            throws IOException, InterruptedException {
        if (!fault.kind().occupiesVictim()) {
            // This kind of fault needs no lock, because the member may have another fault at the
            // same time.
            injectAndLog(fault, victim);
            return;
        }
        victim.lock.lockInterruptibly();
        try {
            injectAndLog(fault, victim);
        } finally {
            victim.lock.unlock();
        }
    }

    private void injectAndLog(Fault fault, TortureMember victim)
            throws IOException, InterruptedException {
        long begin = clock.getAsLong();
        if (begin >= end) {
            // The member's previous fault took until the end of the round.
            return;
        }
        String what = fault.describe(victim.name());
        if (fault.kind() == Fault.Kind.DAMAGE) {
            what += Damage.of(fault, keyspaces).describe();
        }
        if (fault.kind() == Fault.Kind.KILLED_TAKE_OVER) {
            what += killOf(fault).describe();
        }
        progress.accept(String.format(Locale.ROOT, "%7.1f s  %s", begin / 1e9, what));
        int number = disturbances.began(victim.name(), what, fault.kind(), begin);
        try {
            injectAndUndo(fault, victim, () -> disturbances.lifted(number, clock.getAsLong()));
        } finally {
            disturbances.ended(number, clock.getAsLong());
        }
    }

    /**
     * Injects a fault, lets it last, and undoes it.
     *
     * @param onLifted is called between undoing the fault and waiting for the member to recover. It
     *     is not called for damage, nor for the faults without such a wait
     */
    private void injectAndUndo(Fault fault, TortureMember victim, Runnable onLifted)
            throws IOException, InterruptedException {
        switch (fault.kind()) {
            case KILL -> {
                victim.kill();
                waitOut(fault);
                victim.startAgain();
                onLifted.run();
                awaitServing(victim);
            }
            case PAUSE -> {
                victim.pause();
                try {
                    waitOut(fault);
                } finally {
                    victim.resume();
                }
            }
            case PARTITION -> {
                cut(victim, /* isOneWay= */ fault.direction() == Fault.Direction.INCOMING);
                try {
                    waitOut(fault);
                } finally {
                    heal(victim);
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
                    waitOut(fault);
                } finally {
                    cluster.admit(victim);
                }
            }
            case ROLLING_RESTART -> {
                if (!victim.stop(STOP_LIMIT)) {
                    violations.addAt(
                            clock.getAsLong(), "a member exits when asked to", victim + " did not");
                }
                victim.startAgain();
                onLifted.run();
                awaitServing(victim);
            }
            case TAKE_OVER, KILLED_TAKE_OVER -> {
                victim.takeOver(fault.kind() == Fault.Kind.TAKE_OVER ? null : killOf(fault));
                onLifted.run();
                awaitServing(victim);
            }
            case FULL_DISK -> {
                victim.fillDisk();
                try {
                    waitOut(fault);
                } finally {
                    victim.emptyDisk();
                    victim.startIfEnded();
                }
                onLifted.run();
                awaitServing(victim);
            }
            case HUNG_DISK -> {
                victim.freezeDisk();
                try {
                    waitOut(fault);
                } finally {
                    victim.thawDisk();
                }
            }
            case SLOW_LINK -> slowDown(fault, List.of(victim));
            case SLOW_NETWORK -> slowDown(fault, cluster.members());
            case FLOOD -> {
                Flood.fill(victim, () -> clock.getAsLong() < end);
                waitOut(fault);
                Flood.drain(cluster.members());
            }
            case BACKUP_OUTAGE -> {
                BackupFolder backup = Objects.requireNonNull(cluster.automation().backup());
                backup.fail();
                try {
                    waitOut(fault);
                } finally {
                    backup.mend();
                }
            }
            case DAMAGE -> {
                dataLossLock.lockInterruptibly();
                try {
                    if (clock.getAsLong() < end) {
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
                    onLifted.run();
                    awaitServing(victim);
                    for (ActiveKeyspace keyspace : keyspaces) {
                        String flaw = keyspace.awaitWhole();
                        if (flaw != null) {
                            throw new IOException(flaw);
                        }
                    }
                } finally {
                    dataLossLock.unlock();
                }
            }
        }
    }

    /**
     * Derives which process to kill, and when, from the fault's time, so that a seed repeats the
     * choice.
     */
    private static TakeOverKill killOf(Fault fault) {
        return TakeOverKill.of(fault.at().toMillis());
    }

    private void slowDown(Fault fault, List<TortureMember> victims) throws InterruptedException {
        Set<String> names = victims.stream().map(TortureMember::name).collect(Collectors.toSet());
        cluster.network().slowDown(names, fault.slowdown());
        try {
            waitOut(fault);
        } finally {
            cluster.network().speedUp(names, fault.slowdown());
        }
    }

    /** Waits until the fault or the round is over. */
    private void waitOut(Fault fault) throws InterruptedException {
        long left = Math.min(fault.length().toNanos(), end - clock.getAsLong());
        if (left > 0) {
            Thread.sleep(Duration.ofNanos(left));
        }
    }

    private void awaitServing(TortureMember victim) throws InterruptedException {
        if (!victim.awaitServing(RECOVERY_LIMIT)) {
            violations.addAt(
                    clock.getAsLong(),
                    MEMBERS_COME_BACK,
                    String.format(
                            Locale.ROOT,
                            "%s did not serve within %d s; its log ends with\n%s",
                            victim,
                            RECOVERY_LIMIT.toSeconds(),
                            victim.endOfLog()));
        }
    }

    /** Stops messages to the victim, and those from it too unless the cut is one-way. */
    private void cut(TortureMember victim, boolean isOneWay) {
        for (TortureMember other : cluster.members()) {
            if (other != victim) {
                cluster.network().cut(other.name(), victim.name());
                if (!isOneWay) {
                    cluster.network().cut(victim.name(), other.name());
                }
            }
        }
    }

    private void heal(TortureMember victim) {
        for (TortureMember other : cluster.members()) {
            cluster.network().heal(other.name(), victim.name());
            cluster.network().heal(victim.name(), other.name());
        }
    }
}
