package dev.plinth.server.sim;

import dev.plinth.raft.MessageType;
import dev.plinth.server.sim.SimulatedMember.End;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.sim.CallKind;
import dev.plinth.walio.io.sim.DiskFaults;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;

/** Injects random faults and repairs them later, until it is stopped. */
public final class Nemesis {
    private static final int TORN_CALLS_MAX = 40;
    private static final int DISK_CALLS_MAX = 30;

    /**
     * Longest downtime in election timeouts. One member in four may be down for {@link
     * #LONG_ABSENCE}.
     */
    private static final int ABSENCE = 3;

    private static final int LONG_ABSENCE = 15;

    /** A member answers each request within this time plus two election timeouts. */
    private static final long REQUEST_NANOS = 5 * SimulationOptions.SECOND;

    /** If we pause the sender of one of these, the response arrives at a stopped process. */
    private static final List<MessageType> STOP_AFTER =
            List.of(
                    MessageType.READ_INDEX,
                    MessageType.READ_INDEX,
                    MessageType.HEARTBEAT,
                    MessageType.APP,
                    MessageType.APP_RESP,
                    MessageType.PROP,
                    MessageType.VOTE,
                    MessageType.VOTE_RESP);

    private final Timeline time;
    private final SimulationOptions options;
    private final RandomGenerator random;
    private final SimulatedMember[] members;
    private final SimulatedNetwork network;
    private final Runnable flood;
    private final List<Runnable> kinds = new ArrayList<>();
    private boolean isOver;
    private boolean hasStraggler;
    private int done;

    /**
     * @param flood sends many writes without waiting for their responses
     */
    public Nemesis(
            Timeline time,
            SimulationOptions options,
            SimulatedMember[] members,
            SimulatedNetwork network,
            Runnable flood) {
        this.flood = flood;
        this.time = time;
        this.options = options;
        this.random = SimulationOptions.generator(options.seed(), 2);
        this.members = members;
        this.network = network;
        SimulationOptions.Faults faults = options.faults();
        if (faults.crash()) {
            kinds.add(this::crash);
            kinds.add(this::crash);
        }
        if (faults.partition() && members.length > 1) {
            kinds.add(this::partition);
            kinds.add(this::partition);
        }
        if (faults.refusal()) {
            kinds.add(this::refuse);
            kinds.add(this::refuse);
        }
        if (faults.pause()) {
            kinds.add(this::pause);
        }
        if (faults.hang()) {
            kinds.add(this::hang);
        }
        if (faults.slowApply()) {
            kinds.add(this::slowApply);
        }
        if (faults.diskError()) {
            kinds.add(this::diskError);
            kinds.add(this::failCheckpointTwice);
        }
    }

    /** Makes half of the faults leave a running member far behind. Call this before the start. */
    void addStragglers() {
        kinds.addAll(Collections.nCopies(Math.max(1, kinds.size()), this::leaveBehind));
    }

    /** Adds delays, lag and limited rates to the faults. Call this before the start. */
    void addSlowLinks() {
        kinds.add(this::slowDownLinks);
    }

    /** Interrupts the installation of some snapshots. Call this before the start. */
    void addFailedInstalls() {
        network.onSnapshotReceived(slot -> {
            if (!isOver && random.nextInt(3) == 0) {
                // The sync that fails is the one for the snapshot's mark.
                failSyncTwice(members[slot], path -> path.toString().endsWith(".wal"), 1);
            }
        });
    }

    /** Number of faults so far. */
    int done() {
        return done;
    }

    public void start() {
        if (!kinds.isEmpty()) {
            time.after(options.faultPauseNanos(), this::injectFault);
        }
    }

    /** Injects no more faults and repairs all current ones. */
    public void stop() {
        isOver = true;
        network.heal();
        for (SimulatedMember member : members) {
            member.heal();
            member.startIfDown();
        }
    }

    private void injectFault() {
        if (isOver) {
            return;
        }
        done++;
        kinds.get(random.nextInt(kinds.size())).run();
        time.after(
                (long) (options.faultPauseNanos() * (0.2 + 1.6 * random.nextDouble())),
                this::injectFault);
    }

    private SimulatedMember victim() {
        return victim(/* leaderPercent= */ 50);
    }

    private SimulatedMember victim(int leaderPercent) {
        if (random.nextInt(100) < leaderPercent) {
            for (SimulatedMember member : members) {
                if (member.isLeader()) {
                    return member;
                }
            }
        }
        return SimulatedMember.any(members, random);
    }

    private void crash() {
        int victims = random.nextInt(6) == 0 ? members.length : 1;
        for (int i = 0; i < victims; i++) {
            SimulatedMember victim = victims == 1 ? victim() : members[i];
            if (victim.isUp() && random.nextInt(3) == 0) {
                victim.endWithinCall(
                        TORN_CALLS_MAX, random.nextBoolean() ? End.KILL : End.POWER_LOSS);
            } else {
                victim.end(anyEnd());
            }
            restartLater(victim);
        }
    }

    private End anyEnd() {
        return switch (random.nextInt(3)) {
            case 0 -> End.KILL;
            case 1 -> End.STOP;
            default -> End.POWER_LOSS;
        };
    }

    /** Restarts a member after a while, also when it ends again later. */
    private void restartLater(SimulatedMember victim) {
        int most = random.nextInt(4) == 0 ? LONG_ABSENCE : ABSENCE;
        restartWithin(victim, most * options.electionNanos());
    }

    private void restartWithin(SimulatedMember victim, long nanos) {
        time.after(
                random.nextLong(nanos),
                () -> {
                    if (!isOver && !victim.isUp()) {
                        victim.start();
                    }
                    if (!isOver) {
                        watch(victim);
                    }
                });
    }

    /** A planned power loss may strike only after the restart. */
    private void watch(SimulatedMember victim) {
        if (victim.isUp()) {
            victim.onEnd(() -> restartLater(victim));
        } else {
            restartLater(victim);
        }
    }

    private void partition() {
        int shape = random.nextInt(3);
        int alone = victim().index();
        boolean[] isApart = new boolean[members.length];
        for (int i = 0; i < members.length; i++) {
            isApart[i] = shape == 2 ? random.nextBoolean() : i == alone;
        }
        boolean isOneWay = random.nextInt(3) == 0;
        time.tell(() ->
                "partition around member %d, shape %d%s"
                        .formatted(alone, shape, isOneWay ? ", one way" : ""));
        setCut(isApart, isOneWay, true);
        time.after(
                random.nextLong(6 * options.electionNanos()),
                () -> {
                    time.tell(() -> "partition around member " + alone + " healed");
                    setCut(isApart, isOneWay, false);
                });
    }

    /** Cuts off one member at a time, so that the others go on writing. */
    private void leaveBehind() {
        if (hasStraggler) {
            return;
        }
        hasStraggler = true;
        int alone = victim(/* leaderPercent= */ 0).index();
        boolean[] isApart = new boolean[members.length];
        isApart[alone] = true;
        time.tell(() -> "member " + alone + ": left behind");
        setCut(isApart, false, true);
        time.after(
                SimulationOptions.SECOND + random.nextLong(2 * SimulationOptions.SECOND),
                () -> {
                    time.tell(() -> "member " + alone + ": may catch up");
                    setCut(isApart, false, false);
                    hasStraggler = false;
                });
    }

    private void setCut(boolean[] isApart, boolean isOneWay, boolean isCut) {
        if (isOver) {
            // Somebody else may have cut these links since.
            return;
        }
        for (int a = 0; a < members.length; a++) {
            for (int b = 0; b < members.length; b++) {
                if (isApart[a] && !isApart[b]) {
                    network.setCut(a, b, isCut);
                    if (!isOneWay || !isCut) {
                        network.setCut(b, a, isCut);
                    }
                }
            }
        }
    }

    /**
     * Resets the connections to a member whose process lives, as when a proxy in front of it
     * restarts. Mostly, its port then refuses new ones for a while. Its own connections to the
     * others may stay, and some of the others may not be affected.
     */
    private void refuse() {
        int victim = victim(/* leaderPercent= */ 90).index();
        boolean isOneWay = random.nextInt(3) == 0;
        boolean isForAll = random.nextInt(4) != 0;
        long nanos =
                random.nextInt(4) == 0
                        ? options.delayNanos()
                        : random.nextLong(6 * options.electionNanos());
        time.tell(() ->
                "member %d: refuses connections for %.3f s%s"
                        .formatted(victim, nanos / 1e9, isOneWay ? ", one way" : ""));
        for (int other = 0; other < members.length; other++) {
            if (other != victim && (isForAll || random.nextBoolean())) {
                network.refuse(victim, other, isOneWay, nanos);
            }
        }
    }

    /** Half of the pauses outlast request timeouts, elections and the shortest leases. */
    private void pause() {
        long nanos =
                random.nextBoolean()
                        ? random.nextLong(5 * options.electionNanos())
                        : REQUEST_NANOS
                                + 2 * options.electionNanos()
                                + random.nextLong(5 * SimulationOptions.SECOND);
        if (random.nextInt(3) == 0) {
            pause(victim(), nanos);
            return;
        }
        MessageType type = STOP_AFTER.get(random.nextInt(STOP_AFTER.size()));
        network.onceSent(
                type,
                sender -> {
                    if (!isOver) {
                        pause(members[sender], nanos);
                    }
                });
    }

    private void pause(SimulatedMember victim, long nanos) {
        time.tell(() -> "member %d: paused for %.3f s".formatted(victim.index(), nanos / 1e9));
        victim.pause(nanos);
    }

    /** Makes an apply loop slower than the log, or just slow enough that it is never idle. */
    private void slowApply() {
        SimulatedMember victim = victim();
        long batchNanos = random.nextLong(4 * options.pauseNanos());
        long entryNanos = random.nextBoolean() ? 0 : random.nextLong(4 * options.pauseNanos());
        long nanos = random.nextLong(8 * SimulationOptions.SECOND);
        time.tell(() ->
                "member %d: applies slowly for %.3f s".formatted(victim.index(), nanos / 1e9));
        victim.stalls().slowDownApply(entries -> batchNanos + entries * entryNanos, nanos);
        flood.run();
    }

    private void slowDownLinks() {
        int victim = victim(/* leaderPercent= */ 10).index();
        SlowLink link =
                switch (random.nextInt(3)) {
                    case 0 -> SlowLink.delayed(random.nextLong(options.electionNanos()));
                    case 1 -> SlowLink.lagging(random.nextLong(3 * options.electionNanos()));
                    default -> SlowLink.limited(10_000 + random.nextInt(100_000));
                };
        time.tell(() -> "member " + victim + ": is reached over a " + link);
        network.slowDownTowards(victim, link);
        time.after(
                random.nextLong(4 * options.electionNanos()),
                () -> {
                    if (!isOver) {
                        network.slowDownTowards(victim, SlowLink.NONE);
                    }
                });
    }

    private void hang() {
        SimulatedMember victim = victim();
        long nanos = random.nextLong(4 * options.electionNanos());
        victim.stalls().hangNextSync(nanos);
        if (options.faults().crash() && random.nextInt(3) == 0) {
            // The member has then applied entries that its log lacks.
            time.after(
                    random.nextLong(nanos + 1),
                    () -> {
                        if (!isOver) {
                            victim.end(anyEnd());
                            restartLater(victim);
                        }
                    });
        }
    }

    /**
     * Cuts the power after a restart. What the new process read from the page cache may never have
     * reached the disk.
     */
    private void cutPowerAfterRestart(SimulatedMember victim) {
        time.after(
                random.nextLong(2 * ABSENCE * options.electionNanos()),
                () -> {
                    if (!isOver && victim.isUp()) {
                        victim.end(End.POWER_LOSS);
                        restartLater(victim);
                    }
                });
    }

    /**
     * Fails a sync of the database, and cuts the power during one of the next process's first ones.
     * Until then, that process sees pages that the disk has lost. Random calls seldom hit this,
     * because nearly all syncs are the log's.
     */
    private void failCheckpointTwice() {
        SimulatedMember victim = victim();
        if (!victim.isUp() || victim.isDamageExpected()) {
            return;
        }
        time.tell(() -> "member " + victim.index() + ": a sync of the database will fail");
        // A checkpoint syncs its pages, then its meta page.
        failSyncTwice(victim, path -> path.endsWith("db"), 2);
        victim.call(
                victim.life(),
                () -> {
                    // A paused member runs this later, and its files may have been damaged by then.
                    if (!victim.isDamageExpected()) {
                        victim.up().backend().forceCommit();
                    }
                });
    }

    private void failSyncTwice(SimulatedMember victim, Predicate<Path> isFile, int sync) {
        victim.faultyDisk().faults().fail(CallKind.SYNC, isFile, sync, Errno.EIO);
        victim.onEnd(() -> {
            if (!isOver) {
                DiskFaults next = victim.faultyDisk().faults();
                next.stall(CallKind.SYNC, isFile, 1 + random.nextInt(2), next::losePower);
                restartWithin(victim, options.electionNanos() / 10);
            }
        });
    }

    private void diskError() {
        SimulatedMember victim = victim();
        if (!victim.isUp()) {
            return;
        }
        SimulatedDisk disk = victim.faultyDisk();
        CallKind kind =
                switch (random.nextInt(4)) {
                    case 0 -> CallKind.WRITE;
                    case 1 -> CallKind.RENAME;
                    default -> CallKind.SYNC;
                };
        Errno error = kind == CallKind.WRITE && random.nextBoolean() ? Errno.ENOSPC : Errno.EIO;
        time.tell(() -> "member %d: a %s will fail with %s".formatted(victim.index(), kind, error));
        disk.faults().fail(kind, 1 + random.nextInt(DISK_CALLS_MAX), error);
        victim.onEnd(() -> {
            restartLater(victim);
            if (random.nextBoolean()) {
                cutPowerAfterRestart(victim);
            }
        });
    }
}
