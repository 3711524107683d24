package dev.plinth.lab.compare;

import dev.plinth.client.Bytes;
import dev.plinth.client.PlinthClient;
import dev.plinth.lab.counts.ContextSwitches;
import dev.plinth.lab.counts.CopyCounter;
import dev.plinth.lab.counts.CountingAgentClient;
import dev.plinth.lab.counts.Span;
import dev.plinth.lab.counts.Tally;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/**
 * What one put costs a cluster, as {@code bench counts} measures it. Each count is broken down by
 * the methods or threads that caused it. One copy means that all bytes of the value were copied
 * once.
 *
 * @param allFollowersCopies the copies of all followers together
 * @param oneFollowerObjects the objects that a single follower allocates
 * @param switches the context switches of all members
 * @param voluntarySwitches those context switches in which a thread waits
 */
record PutCounts(
        Tally leaderCopies,
        Tally allFollowersCopies,
        Tally leaderObjects,
        Tally oneFollowerObjects,
        Tally switches,
        Tally voluntarySwitches) {
    static final Figure<PutCounts> COPIES =
            new Figure<>(
                    "copies, all members", c -> c.leaderCopies.plus(c.allFollowersCopies).total());
    static final Figure<PutCounts> OBJECTS =
            new Figure<>("objects, leader", c -> c.leaderObjects.total());
    static final Figure<PutCounts> VOLUNTARY_SWITCHES =
            new Figure<>("voluntary switches, all members", c -> c.voluntarySwitches.total());
    static final List<Figure<PutCounts>> FIGURES =
            List.of(
                    COPIES,
                    new Figure<>("copies, leader", c -> c.leaderCopies.total()),
                    OBJECTS,
                    new Figure<>("objects, a follower", c -> c.oneFollowerObjects.total()),
                    new Figure<>("context switches, all members", c -> c.switches.total()),
                    VOLUNTARY_SWITCHES);

    private static final int VALUE_BYTES = 4096;

    /**
     * Members flush after this many puts. If they flushed every 100 ms, a slow machine would count
     * more flushes for each put.
     */
    static final int PUTS_PER_FLUSH = 30;

    private static final int KEYS = 100;
    private static final int PUTS_PER_SECOND = 300;

    /**
     * The byte that fills values which must not be counted. {@link CopyCounter} counts only values
     * filled with {@link CopyCounter#MARK}.
     */
    private static final byte UNMARKED = 'v';

    /**
     * Some copies of a value, such as the one into the database file, happen many entries after its
     * put. This many further puts make sure that they have happened.
     */
    private static final int SETTLING_PUTS = 90;

    /**
     * A new cluster keeps the first MiB of its log in memory, unlike later entries. The warm-up
     * fills that MiB.
     */
    private static final int WARM_UP_PUTS = 300;

    /** After the last put, members are not idle until all have applied it. */
    private static final Duration APPLY_WAIT = Duration.ofMillis(100);

    /**
     * Counts copies, context switches and allocations in separate phases, so that no counter sees
     * the work of another. Copies come first, because a value is still copied long after its put.
     *
     * @param cluster a cluster whose members were started with {@link
     *     CountingAgentClient#javaOption}
     */
    static PutCounts measure(PeerCluster cluster, CountingAgentClient counters, int puts)
            throws IOException, InterruptedException {
        PeerProcess leader = cluster.leadingMember();
        long leaderPid = leader.pid();
        long followerPid = cluster.follower().pid();
        // Fail early if the server does not run the counting Java agent.
        var _ = counters.copiedBytes(leaderPid);
        try (PlinthClient client = cluster.connect(leader)) {
            var _ = runPuts(client, WARM_UP_PUTS, UNMARKED);
            var _ = runPuts(client, puts, CopyCounter.MARK);
            var _ = runPuts(client, SETTLING_PUTS, UNMARKED);

            // Count the context switches, with puts and then without.
            ContextSwitches busySwitches = new ContextSwitches(cluster.pids());
            Span busy;
            try (busySwitches) {
                busy = runPuts(client, puts, UNMARKED);
            }
            PeerMeasurement.sleep(APPLY_WAIT);
            ContextSwitches idleSwitches = new ContextSwitches(cluster.pids());
            Span idle;
            try (idleSwitches) {
                idle = stayIdle(busy.length());
            }
            Tally switches = perPut(busySwitches.all(), busy, idleSwitches.all(), idle, puts);
            Tally voluntary =
                    perPut(busySwitches.voluntary(), busy, idleSwitches.voluntary(), idle, puts);

            // Count the allocated objects.
            counters.startRecording(leaderPid);
            counters.startRecording(followerPid);
            busy = runPuts(client, puts, UNMARKED);
            PeerMeasurement.sleep(APPLY_WAIT);
            idle = stayIdle(busy.length());
            counters.endRecording(leaderPid);
            counters.endRecording(followerPid);
            cluster.requireLeader(leader);

            Tally followersBytes = Tally.NONE;
            for (long pid : cluster.pids()) {
                if (pid != leaderPid) {
                    followersBytes = followersBytes.plus(counters.copiedBytes(pid));
                }
            }
            double bytesToCopiesPerPut = 1.0 / puts / VALUE_BYTES;
            return new PutCounts(
                    counters.copiedBytes(leaderPid).times(bytesToCopiesPerPut),
                    followersBytes.times(bytesToCopiesPerPut),
                    objectsPerPut(counters, leaderPid, busy, idle, puts),
                    objectsPerPut(counters, followerPid, busy, idle, puts),
                    switches,
                    voluntary);
        }
    }

    private static Span runPuts(PlinthClient client, int puts, byte fillByte)
            throws InterruptedException {
        byte[] bytes = new byte[VALUE_BYTES];
        Arrays.fill(bytes, fillByte);
        Bytes value = Bytes.copyOf(bytes);
        Instant from = Instant.now();
        for (int i = 0; i < puts; i++) {
            // After a late put, the next ones do not come faster: puts that are close together
            // would share context switches.
            long next = System.nanoTime() + TimeUnit.SECONDS.toNanos(1) / PUTS_PER_SECOND;
            var _ = client.kv().put(Bytes.of("/registry/pods/default/pod-" + i % KEYS), value);
            TimeUnit.NANOSECONDS.sleep(next - System.nanoTime());
        }
        return new Span(from, Instant.now());
    }

    private static Span stayIdle(Duration length) throws InterruptedException {
        Instant from = Instant.now();
        PeerMeasurement.sleep(length);
        return new Span(from, Instant.now());
    }

    private static Tally objectsPerPut(
            CountingAgentClient counters, long pid, Span busy, Span idle, int puts)
            throws IOException {
        Map<Span, Tally> objects = counters.allocatedObjects(pid, busy, idle);
        return perPut(
                objects.getOrDefault(busy, Tally.NONE),
                busy,
                objects.getOrDefault(idle, Tally.NONE),
                idle,
                puts);
    }

    /**
     * Subtracts what idle members do in the same time, and divides the rest by the number of puts.
     */
    private static Tally perPut(Tally whileBusy, Span busy, Tally whileIdle, Span idle, int puts) {
        double durationRatio = (double) busy.length().toNanos() / idle.length().toNanos();
        return whileBusy.plus(whileIdle.times(-durationRatio)).times(1.0 / puts);
    }

    /** Lists the methods or threads that caused each count. */
    String breakdown(String serverName) {
        return String.join(
                "\n",
                serverName + ": copies, leader\n" + leaderCopies.text(),
                serverName + ": copies, both followers\n" + allFollowersCopies.text(),
                serverName + ": objects, leader\n" + leaderObjects.text(),
                serverName + ": objects, a follower\n" + oneFollowerObjects.text(),
                serverName + ": voluntary switches, all members\n" + voluntarySwitches.text());
    }
}
