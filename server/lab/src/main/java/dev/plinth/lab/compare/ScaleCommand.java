package dev.plinth.lab.compare;

import com.google.protobuf.MessageLite;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.lab.compare.Footprint.Resident;
import dev.plinth.lab.load.ClosedLoop;
import dev.plinth.lab.load.Workload;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import dev.plinth.tools.cluster.Folders;
import dev.plinth.tools.load.LoadResult;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.LongFunction;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * {@code bench scale}: measures how a server does with many keys. The help lists the cases. A
 * <em>peer</em> is one of the servers to compare. For the case {@code rates}, each peer runs twice,
 * with many keys and with few, so that both sizes are measured in the same round and a change of
 * the machine's speed affects both.
 */
final class ScaleCommand extends PeerMeasurement {
    private static final int CONNECTIONS = 16;

    /**
     * An upper bound of what any server needs for a key and its revision, even with half-empty
     * pages.
     */
    private static final long QUOTA_BYTES_PER_KEY = 512;

    /**
     * For the check of free disk space: the bytes that a key takes in the database file, without
     * its value.
     */
    private static final long STORED_KEY_BYTES = 80;

    /** The part of the quota that is left for the puts of the rounds. */
    private static final long SPARE_BYTES = 4L << 30;

    private enum Case {
        RATES,
        COMPACTION,
        RESTARTS,
        NEW_MEMBER,
        CHURN
    }

    /** The results of one round of the case {@code rates}, with few keys and with many. */
    private record Rates(LoadResult few, LoadResult many) {
        static final List<Figure<Rates>> FIGURES =
                List.of(
                        new Figure<>(
                                "calls per second: few keys",
                                each -> each.few.perSecond(),
                                /* isHigherBetter= */ true),
                        new Figure<>(
                                "calls per second: many keys",
                                each -> each.many.perSecond(),
                                /* isHigherBetter= */ true),
                        new Figure<>(
                                "many keys to few keys",
                                each -> each.many.perSecond() / each.few.perSecond(),
                                /* isHigherBetter= */ true),
                        new Figure<>("p99: few keys, ms", each -> p99(each.few)),
                        new Figure<>("p99: many keys, ms", each -> p99(each.many)),
                        new Figure<>("p99: many to few", each -> p99(each.many) / p99(each.few)));

        private static double p99(LoadResult result) {
            return result.latencies().percentileMillis(99);
        }
    }

    private record Restart(double readySeconds, double firstReadSeconds, Resident memory) {
        static final List<Figure<Restart>> FIGURES =
                List.of(
                        new Figure<>("ready, s", Restart::readySeconds),
                        new Figure<>("first read, s", Restart::firstReadSeconds),
                        new Figure<>("anonymous, MB", each -> each.memory.anonymous()),
                        new Figure<>("resident, MB", each -> each.memory.total()));
    }

    private final PeerFlags peerFlags;
    private final Workload.Requests fewKeys;
    private final Workload.Requests manyKeys;
    private final boolean loadsScattered;
    private final int clients;
    private final int rounds;
    private final Duration roundLength;
    private final Duration warmUp;
    private final int restarts;
    private final int kills;
    private final boolean emptiesCache;

    /** Whether the calls to the server with many keys touch only {@code --few-keys} of them. */
    private final boolean usesHotKeysOnly;

    private final List<Case> cases;
    private final int rate;
    private final Duration churnInterval;
    private final int churnIntervalCount;
    private final @Nullable Path newMemberDir;

    private ScaleCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        int valueSize = flags.count("val-size", /* min= */ 0);
        fewKeys = Workload.Requests.of(flags.count("few-keys", /* min= */ 1), valueSize);
        manyKeys = Workload.Requests.of(flags.count("keys", /* min= */ 1), valueSize);
        cases = flags.choices("case", Case.values(), PeerMeasurement::flagValue);
        rate = flags.count("rate", /* min= */ 1);
        churnInterval = Duration.ofNanos(flags.nanos("interval"));
        churnIntervalCount = flags.count("intervals", /* min= */ 1);
        newMemberDir = flags.path("new-member-dir");
        long quota = manyKeys.keyCount() * (QUOTA_BYTES_PER_KEY + 2L * valueSize) + SPARE_BYTES;
        peerFlags = new PeerFlags(flags);
        peerFlags.addUnlessGiven(
                "--quota-backend-bytes",
                quota + (cases.contains(Case.CHURN) ? 2 * churnBytes() : 0));
        if (cases.contains(Case.NEW_MEMBER)) {
            // Turn the check off: it refuses changes of a cluster whose members have only just
            // connected.
            peerFlags.addUnlessGiven("--strict-reconfig-check", 0);
        }
        loadsScattered = flags.isOn("scattered");
        clients = flags.count("clients", /* min= */ 1);
        rounds = flags.count("rounds", /* min= */ 1);
        roundLength = Duration.ofNanos(flags.nanos("round"));
        warmUp = Duration.ofNanos(flags.nanos("warm-up-time"));
        restarts = flags.count("restarts", /* min= */ 0);
        kills = flags.count("kills", /* min= */ 0);
        emptiesCache = flags.isOn("empty-cache");
        usesHotKeysOnly = flags.isOn("hot");
    }

    static Command command(Console console) {
        Command command =
                commandWithPeerFlags(
                        "scale",
                        "Compares the speed with many keys and with few",
                        """
                        Loads keys into each server with large transactions, and measures the cases of --case:
                          rates       gets and puts of scattered keys, with many keys and with few
                          compaction  the rate of puts while a compaction goes through the many keys
                          restarts    the time and memory of a restart with many keys
                          new-member  a third member gets the many keys, while clients write at --rate
                          churn       the file and the latency while --few-keys objects of 1 to 100 KB
                                      are updated at --rate, and compacted after each --interval
                        Prints medians, (lowest-highest), and ratios to the first peer. A command without
                        --quota-backend-bytes gets a quota that is large enough.
                        """);
        command.flags(
                Flag.texts("case", "rates,restarts", "What to measure"),
                Flag.count("rate", 300, "Timed puts per second, for new-member and churn"),
                Flag.text(
                        "new-member-dir",
                        "",
                        "Folder on another disk, for the new member; default is --dir"),
                Flag.duration("interval", "5m", "Time between the compactions of churn"),
                Flag.count("intervals", 12, "Number of these intervals"),
                Flag.count("keys", 10_000_000, "Number of many keys"),
                Flag.count("few-keys", 100_000, "Number of few keys"),
                Flag.count("val-size", 64, "Bytes of a value"),
                Flag.bool(
                        "scattered",
                        "Load the keys in a scattered order instead of ascending; slower"),
                Flag.count("clients", 64, "Number of concurrent clients"),
                Flag.count("rounds", 5, "Measured rounds"),
                Flag.duration("round", "1s", "Length of a round for each server"),
                Flag.duration(
                        "warm-up-time",
                        "5s",
                        "Length of each warm-up, and of the puts before a compaction or a new member"),
                Flag.count("restarts", 1, "Number of timed restarts"),
                Flag.count(
                        "kills",
                        0,
                        "Number of timed restarts after kill -9 at the end of a round of puts"),
                Flag.bool(
                        "empty-cache",
                        "Remove a server's files from the page cache before it restarts"),
                Flag.bool(
                        "hot",
                        "Use only --few-keys of the many keys, as a large database with a hot part does"));
        return withMeasurement(command, console, ScaleCommand::new);
    }

    @Override
    protected void run() throws IOException, InterruptedException {
        if (!Collections.disjoint(cases, List.of(Case.RATES, Case.COMPACTION, Case.RESTARTS))) {
            measureSingleMemberCases();
        }
        if (cases.contains(Case.NEW_MEMBER)) {
            measureNewMembers();
        }
        if (cases.contains(Case.CHURN)) {
            measureChurn();
        }
    }

    private void measureSingleMemberCases() throws IOException, InterruptedException {
        try (PeerFlags.RunningPeers large = peerFlags.startAll(/* members= */ 1)) {
            requireSpace(large, bytesOf(manyKeys) + bytesOf(fewKeys));
            for (PeerCluster peer : large.peers()) {
                loadKeys(peer.name(), peer.leaderEndpoint(), manyKeys);
            }
            if (cases.contains(Case.RATES)) {
                compareSizes(large);
            }
            if (cases.contains(Case.COMPACTION)) {
                print(
                        title("compaction", rounds),
                        CompactionRates.FIGURES,
                        measureInRounds(
                                "compaction", rounds, large.peers(), this::measureCompaction));
            }
            if (cases.contains(Case.RESTARTS)) {
                timeStarts("restart", restarts, /* isKilled= */ false, large);
                timeStarts("restart after kill -9", kills, /* isKilled= */ true, large);
            }
        }
    }

    private void compareSizes(PeerFlags.RunningPeers large)
            throws IOException, InterruptedException {
        try (PeerFlags.RunningPeers small = peerFlags.startAll(/* members= */ 1)) {
            for (PeerCluster peer : small.peers()) {
                loadKeys(peer.name(), peer.leaderEndpoint(), fewKeys);
            }
            // Gets come first, while each key has a single version.
            compare(Workload.GET, small, large);
            compare(Workload.PUT, small, large);
        }
        for (PeerCluster peer : large.peers()) {
            print(
                    String.format(
                            Locale.ROOT,
                            "%s with many keys: a database of %,d MiB, and %,.0f MB of anonymous memory%n",
                            peer.name(),
                            peer.status().getDbSize() >> 20,
                            peer.anonymousBytes() / 1e6));
        }
    }

    private CompactionRates measureCompaction(PeerCluster peer)
            throws IOException, InterruptedException {
        LongFunction<MessageLite> puts =
                randomKeyRequests(Workload.PUT, usesHotKeysOnly ? fewKeys : manyKeys);
        try (ClosedLoop loop =
                new ClosedLoop(peer.leaderEndpoint(), Math.min(clients, CONNECTIONS))) {
            return CompactionRates.measure(
                    peer, time -> loop.runFor(Workload.PUT.method(), puts, clients, time), warmUp);
        }
    }

    private void measureNewMembers() throws IOException, InterruptedException {
        Map<String, List<MemberJoinBenchmark.Round>> results = new LinkedHashMap<>();
        for (String name : peerFlags.names()) {
            try (PeerFlags.RunningPeers running = peerFlags.startAlone(name, Follower.MEMBERS)) {
                requireSpace(running, Follower.MEMBERS * bytesOf(manyKeys));
                Path folder =
                        Files.createTempDirectory(
                                newMemberDir == null ? running.data() : newMemberDir,
                                "plinth-bench-");
                try {
                    MemberJoinBenchmark member =
                            new MemberJoinBenchmark(running.onlyPeer(), folder);
                    loadKeys(name, member.leaderEndpoint(), manyKeys);
                    results.putAll(
                            measureInRounds(
                                    "new member",
                                    rounds,
                                    running.peers(),
                                    _ -> member.measureJoin(rate, warmUp)));
                } finally {
                    running.onlyPeer().stop();
                    Folders.delete(folder);
                }
            }
        }
        print(
                title("new member at " + rate + " puts/s", rounds),
                MemberJoinBenchmark.Round.FIGURES,
                results);
    }

    private void measureChurn() throws IOException, InterruptedException {
        for (String name : peerFlags.names()) {
            try (PeerFlags.RunningPeers running = peerFlags.startAlone(name, /* members= */ 1)) {
                requireSpace(running, churnBytes());
                print(
                        String.format(
                                Locale.ROOT,
                                "%s: churn of %,d objects at %d puts/s, compacted every %d s",
                                name,
                                fewKeys.keyCount(),
                                rate,
                                churnInterval.toSeconds()));
                new Churn(running.onlyPeer(), fewKeys.keyCount())
                        .run(rate, churnInterval, churnIntervalCount, this::print);
            }
        }
    }

    /**
     * The bytes that the case {@code churn} stores: its objects, and the history of two intervals.
     */
    private long churnBytes() {
        return (fewKeys.keyCount() + 2 * churnInterval.toSeconds() * rate) * Churn.MEAN_BYTES;
    }

    private static long bytesOf(Workload.Requests keys) {
        return keys.keyCount() * (keys.value().size() + STORED_KEY_BYTES);
    }

    private String title(String what, int roundCount) {
        return String.format(
                Locale.ROOT,
                "%s with %,d keys, values of %d bytes, %d rounds",
                what,
                manyKeys.keyCount(),
                manyKeys.value().size(),
                roundCount);
    }

    /**
     * Throws if the disk is too small for the keys, so that the command fails now and not after a
     * long load.
     */
    private static void requireSpace(PeerFlags.RunningPeers running, long bytesPerPeer)
            throws IOException {
        // Pages are about four fifths full.
        long needed = running.peers().size() * bytesPerPeer * 5 / 4;
        Path folder = running.peers().getFirst().members().getFirst().dataDir();
        long free = Files.getFileStore(folder).getUsableSpace();
        if (needed > free) {
            throw new IOException(
                    String.format(
                            Locale.ROOT,
                            "the keys need %,d MiB, but %s has only %,d MiB free",
                            needed >> 20,
                            folder,
                            free >> 20));
        }
    }

    private void timeStarts(
            String title, int count, boolean isKilled, PeerFlags.RunningPeers running)
            throws IOException, InterruptedException {
        if (count > 0) {
            print(
                    title(title, count),
                    Restart.FIGURES,
                    measureInRounds(
                            title, count, running.peers(), peer -> measureRestart(peer, isKilled)));
        }
    }

    private void loadKeys(String name, String endpoint, Workload.Requests keys)
            throws IOException, InterruptedException {
        progress(String.format(Locale.ROOT, "%s loads %,d keys", name, keys.keyCount()));
        ClosedLoop.fill(endpoint, CONNECTIONS, loadsScattered ? keys : keys.inKeyOrder());
    }

    private void compare(
            Workload workload, PeerFlags.RunningPeers small, PeerFlags.RunningPeers large)
            throws IOException, InterruptedException {
        for (PeerCluster peer : large.peers()) {
            progress(workload + ": " + peer.name() + " warms up");
            var _ = measureBothSizes(workload, small.peer(peer.name()), peer, warmUp);
        }
        print(
                String.format(
                        Locale.ROOT,
                        "%s, %d clients, %,d and %,d keys, values of %d bytes, %d rounds",
                        workload,
                        clients,
                        fewKeys.keyCount(),
                        manyKeys.keyCount(),
                        manyKeys.value().size(),
                        rounds),
                Rates.FIGURES,
                measureInRounds(
                        workload.name(),
                        rounds,
                        large.peers(),
                        peer ->
                                measureBothSizes(
                                        workload, small.peer(peer.name()), peer, roundLength)));
    }

    private Rates measureBothSizes(
            Workload workload, PeerCluster small, PeerCluster large, Duration time)
            throws IOException, InterruptedException {
        return new Rates(
                measureRate(workload, small, fewKeys, time),
                measureRate(workload, large, usesHotKeysOnly ? fewKeys : manyKeys, time));
    }

    /**
     * Returns requests for random keys. Keys in the order of their loading would be neighbours in
     * the file, and so would be found in the caches.
     */
    private static LongFunction<MessageLite> randomKeyRequests(
            Workload workload, Workload.Requests keys) {
        RandomGenerator random = new SplittableRandom();
        return _ -> workload.request(keys, random.nextInt(keys.keyCount()));
    }

    private LoadResult measureRate(
            Workload workload, PeerCluster peer, Workload.Requests keys, Duration time)
            throws IOException, InterruptedException {
        LongFunction<MessageLite> requests = randomKeyRequests(workload, keys);
        try (ClosedLoop loop =
                new ClosedLoop(peer.leaderEndpoint(), Math.min(clients, CONNECTIONS))) {
            loop.run(
                    workload.method(),
                    requests,
                    clients,
                    /* total= */ clients); // opens the connections
            return loop.runFor(workload.method(), requests, clients, time).requireNoFailure();
        }
    }

    private Restart measureRestart(PeerCluster peer, boolean isKilled)
            throws IOException, InterruptedException {
        PeerProcess member = peer.members().getFirst();
        if (isKilled) {
            var _ = measureRate(Workload.PUT, peer, usesHotKeysOnly ? fewKeys : manyKeys, warmUp);
            member.kill();
        } else {
            member.stop();
        }
        if (emptiesCache) {
            member.dropCache();
        }
        long startupNanos = member.timedStart();
        try (ClosedLoop loop = new ClosedLoop(member.endpoint(), /* connections= */ 1)) {
            long readNanos =
                    loop.run(Workload.GET, manyKeys, /* clients= */ 1, /* total= */ 1)
                            .elapsedNanos();
            return new Restart(
                    startupNanos / 1e9, (startupNanos + readNanos) / 1e9, Resident.of(member));
        }
    }
}
