package dev.plinth.lab.compare;

import dev.plinth.client.Bytes;
import dev.plinth.client.PlinthClient;
import dev.plinth.lab.counts.ContextSwitches;
import dev.plinth.lab.counts.CopyCounter;
import dev.plinth.lab.counts.Counters;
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
 * What one put costs a cluster, as {@code bench counts} measures it. Each count is divided among
 * the methods or threads that caused it. One copy means that all bytes of the value were copied
 * once.
 *
 * @param followersCopies the copies of all followers together
 * @param followerObjects the objects that a single follower allocates
 * @param switches the context switches of all members
 * @param voluntarySwitches those context switches in which a thread waits
 */
record PutCounts(
        Tally leaderCopies,
        Tally followersCopies,
        Tally leaderObjects,
        Tally followerObjects,
        Tally switches,
        Tally voluntarySwitches) {
    static final Figure<PutCounts> COPIES =
            new Figure<>(
                    "copies, all members", c -> c.leaderCopies.plus(c.followersCopies).total());
    static final Figure<PutCounts> OBJECTS =
            new Figure<>("objects, leader", c -> c.leaderObjects.total());
    static final Figure<PutCounts> VOLUNTARY_SWITCHES =
            new Figure<>("voluntary switches, all members", c -> c.voluntarySwitches.total());
    static final List<Figure<PutCounts>> FIGURES =
            List.of(
                    COPIES,
                    new Figure<>("copies, leader", c -> c.leaderCopies.total()),
                    OBJECTS,
                    new Figure<>("objects, a follower", c -> c.followerObjects.total()),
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

    /** Fills the values whose copies {@link CopyCounter} does not count. */
    private static final byte UNMARKED = 'v';

    /**
     * Members still copy a value many entries after its put, for example into the database file.
     * These further puts make them finish that.
     */
    private static final int SETTLING_PUTS = 90;

    /**
     * A new cluster keeps the first MiB of its log in memory, unlike later entries. These puts get
     * it past that.
     */
    private static final int WARM_UP_PUTS = 300;

    /** After the last put, members are not idle until all have applied it. */
    private static final Duration AFTERMATH = Duration.ofMillis(100);

    /**
     * Counts one thing after the other, so that no counter sees the work of another. Copies come
     * first, because the last ones are made long after their put.
     *
     * @param peer a cluster whose members were started with {@link Counters#javaOption}
     */
    static PutCounts of(PeerCluster peer, Counters counters, int puts)
            throws IOException, InterruptedException {
        PeerProcess leading = peer.leadingMember();
        long leader = leading.pid();
        long follower = peer.follower().pid();
        // Fails at once for a server without the agent.
        var _ = counters.copiedBytes(leader);
        try (PlinthClient client = peer.connect(leading)) {
            var _ = put(client, WARM_UP_PUTS, UNMARKED);
            var _ = put(client, puts, CopyCounter.MARK);
            var _ = put(client, SETTLING_PUTS, UNMARKED);

            ContextSwitches busySwitches = new ContextSwitches(peer.pids());
            Span busy;
            try (busySwitches) {
                busy = put(client, puts, UNMARKED);
            }
            PeerMeasurement.runFor(AFTERMATH);
            ContextSwitches idleSwitches = new ContextSwitches(peer.pids());
            Span idle;
            try (idleSwitches) {
                idle = idle(busy.length());
            }
            Tally switches = perPut(busySwitches.all(), busy, idleSwitches.all(), idle, puts);
            Tally voluntary =
                    perPut(busySwitches.voluntary(), busy, idleSwitches.voluntary(), idle, puts);

            // Count the allocated objects.
            counters.startRecording(leader);
            counters.startRecording(follower);
            busy = put(client, puts, UNMARKED);
            PeerMeasurement.runFor(AFTERMATH);
            idle = idle(busy.length());
            counters.endRecording(leader);
            counters.endRecording(follower);
            peer.requireLeader(leading);

            Tally followersBytes = Tally.NONE;
            for (long pid : peer.pids()) {
                if (pid != leader) {
                    followersBytes = followersBytes.plus(counters.copiedBytes(pid));
                }
            }
            double perValue = 1.0 / puts / VALUE_BYTES;
            return new PutCounts(
                    counters.copiedBytes(leader).times(perValue),
                    followersBytes.times(perValue),
                    objects(counters, leader, busy, idle, puts),
                    objects(counters, follower, busy, idle, puts),
                    switches,
                    voluntary);
        }
    }

    private static Span put(PlinthClient client, int puts, byte content)
            throws InterruptedException {
        byte[] bytes = new byte[VALUE_BYTES];
        Arrays.fill(bytes, content);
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

    private static Span idle(Duration length) throws InterruptedException {
        Instant from = Instant.now();
        PeerMeasurement.runFor(length);
        return new Span(from, Instant.now());
    }

    private static Tally objects(Counters counters, long pid, Span busy, Span idle, int puts)
            throws IOException {
        Map<Span, Tally> objects = counters.objects(pid, busy, idle);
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
        double share = (double) busy.length().toNanos() / idle.length().toNanos();
        return whileBusy.plus(whileIdle.times(-share)).times(1.0 / puts);
    }

    /** Lists the methods or threads that caused each count. */
    String sites(String peer) {
        return String.join(
                "\n",
                peer + ": copies, leader\n" + leaderCopies.text(),
                peer + ": copies, both followers\n" + followersCopies.text(),
                peer + ": objects, leader\n" + leaderObjects.text(),
                peer + ": objects, a follower\n" + followerObjects.text(),
                peer + ": voluntary switches, all members\n" + voluntarySwitches.text());
    }
}
