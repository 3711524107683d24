package dev.plinth.lab.compare;

import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.lab.load.ClosedLoop;
import dev.plinth.lab.load.WatchFanOut;
import dev.plinth.lab.load.Workload;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;

/**
 * {@code bench watches}: measures how many events per second reach many watchers, and how much CPU
 * time they cost the server. A <em>peer</em> is one of the servers that are compared, not a peer in
 * raft.
 */
final class WatchesCommand extends PeerMeasurement {
    private static final int STREAMS = 100;
    private static final int CONNECTIONS = 10;

    private enum Case {
        ONE_KEY,
        MANY_KEYS,
        CATCH_UP
    }

    private record Delivery(double eventsPerSecond, double cpuSecondsPerMillion) {
        static final List<Figure<Delivery>> FIGURES =
                List.of(
                        new Figure<>(
                                "events per second",
                                Delivery::eventsPerSecond,
                                /* isHigherBetter= */ true),
                        new Figure<>("CPU s per million events", Delivery::cpuSecondsPerMillion));
    }

    /** Causes the same events each time, and returns their number when all have arrived. */
    @FunctionalInterface
    private interface Burst {
        long deliver(PeerCluster peer) throws IOException, InterruptedException;
    }

    /**
     * Causes events for watchers that stay open, and returns their number when all have arrived.
     */
    @FunctionalInterface
    private interface OpenWatchersBurst {
        long deliver(WatchFanOut watchers) throws IOException, InterruptedException;
    }

    private final PeerFlags peerFlags;
    private final List<Case> cases;
    private final int watcherCount;
    private final int putsPerBurst;
    private final int clients;
    private final int lateWatchers;
    private final int missedRevisions;
    private final int valueSize;
    private final int rounds;
    private final int roundSeconds;
    private final int warmUpSeconds;

    private WatchesCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        peerFlags = new PeerFlags(flags);
        cases = flags.choices("case", Case.values(), PeerMeasurement::flagValue);
        watcherCount = flags.count("watchers", /* min= */ 1);
        putsPerBurst = flags.count("puts", /* min= */ 1);
        clients = flags.count("clients", /* min= */ 1);
        lateWatchers = flags.count("late-watchers", /* min= */ 1);
        missedRevisions = flags.count("history", /* min= */ 1);
        valueSize = flags.count("val-size", /* min= */ 0);
        rounds = flags.count("rounds", /* min= */ 1);
        roundSeconds = flags.count("seconds", /* min= */ 0);
        warmUpSeconds = flags.count("warm-up-seconds", /* min= */ 0);
    }

    static Command command(Console console) {
        Command command =
                commandWithPeerFlags(
                        "watches",
                        "Measures how many events per second reach many watchers",
                        """
                        Measures events per second and the server's CPU time, in interleaved rounds. A round
                        repeats a burst until --seconds have passed. A burst ends with its last event:
                          one-key    all watchers watch the same key, and one client puts it --puts times
                          many-keys  each watcher has its own key, and --clients clients put each key once
                          catch-up   new watchers of a prefix start --history revisions in the past
                        The watchers share 100 streams on 10 connections. Prints medians, (lowest-highest),
                        and ratios to the first peer.
                        """);
        command.flags(
                Flag.texts("case", "one-key,many-keys,catch-up", "What to measure"),
                Flag.count("watchers", 10_000, "Watchers of one-key and many-keys"),
                Flag.count("puts", 50, "Puts in a burst of one-key"),
                Flag.count("clients", 256, "Concurrent clients of many-keys"),
                Flag.count("late-watchers", 1000, "Watchers of catch-up"),
                Flag.count("history", 1000, "Revisions that they have missed"),
                Flag.count("val-size", 256, "Bytes of a value"),
                Flag.count("rounds", 5, "Measured rounds"),
                Flag.count("seconds", 1, "Minimum length of a round"),
                Flag.count("warm-up-seconds", 4, "Minimum length of the warm-up of each case"));
        return withMeasurement(command, console, WatchesCommand::new);
    }

    @Override
    protected void run() throws IOException, InterruptedException {
        try (PeerFlags.RunningPeers running = peerFlags.startAll(/* members= */ 1)) {
            for (Case each : cases) {
                switch (each) {
                    case ONE_KEY -> measureOneKey(running.peers());
                    case MANY_KEYS -> measureManyKeys(running.peers());
                    case CATCH_UP -> measureCatchUp(running.peers());
                }
            }
        }
    }

    private void measureOneKey(List<PeerCluster> peers) throws IOException, InterruptedException {
        Workload.Requests requests = Workload.Requests.of(/* keyCount= */ 1, valueSize);
        measureOpenWatchers(
                String.format(
                        Locale.ROOT,
                        "%,d watchers of one key, bursts of %,d puts",
                        watcherCount,
                        putsPerBurst),
                peers,
                requests,
                fanOut -> {
                    fanOut.putAndAwaitEvents(putsPerBurst, requests.value(), watcherCount);
                    return (long) putsPerBurst * watcherCount;
                });
    }

    private void measureManyKeys(List<PeerCluster> peers) throws IOException, InterruptedException {
        Workload.Requests requests = Workload.Requests.of(watcherCount, valueSize);
        measureOpenWatchers(
                String.format(
                        Locale.ROOT,
                        "%,d watchers of different keys, puts by %d clients",
                        watcherCount,
                        clients),
                peers,
                requests,
                fanOut -> {
                    fanOut.putEachKey(requests, clients);
                    return watcherCount;
                });
    }

    /**
     * Measures watchers that stay open for all rounds, so that opening and closing them is not
     * measured.
     */
    private void measureOpenWatchers(
            String title, List<PeerCluster> peers, Workload.Requests keys, OpenWatchersBurst burst)
            throws IOException, InterruptedException {
        IntFunction<WatchCreateRequest> watch =
                number -> WatchCreateRequest.newBuilder().setKey(keys.key(number)).build();
        Map<PeerCluster, WatchFanOut> fanOuts = new HashMap<>();
        try {
            for (PeerCluster peer : peers) {
                fanOuts.put(peer, openWatchers(peer, watch, watcherCount));
            }
            measure(title, peers, peer -> burst.deliver(Objects.requireNonNull(fanOuts.get(peer))));
        } finally {
            fanOuts.values().forEach(WatchFanOut::close);
        }
    }

    private void measureCatchUp(List<PeerCluster> peers) throws IOException, InterruptedException {
        Workload.Requests requests = Workload.Requests.of(missedRevisions, valueSize);
        Map<PeerCluster, WatchCreateRequest> watches = new HashMap<>();
        for (PeerCluster peer : peers) {
            long nextRevision = peer.status().getHeader().getRevision() + 1;
            watches.put(peer, Workload.Requests.watchOfAllKeys(nextRevision));
            ClosedLoop.put(peer.leaderEndpoint(), CONNECTIONS, requests, clients, missedRevisions)
                    .requireNoFailure();
        }
        long events = (long) lateWatchers * missedRevisions;
        measure(
                String.format(
                        Locale.ROOT,
                        "%,d watchers that catch up on %,d revisions",
                        lateWatchers,
                        missedRevisions),
                peers,
                peer -> {
                    WatchCreateRequest watch = Objects.requireNonNull(watches.get(peer));
                    try (WatchFanOut late = openWatchers(peer, _ -> watch, lateWatchers)) {
                        late.awaitEvents(events);
                    }
                    return events;
                });
    }

    private static WatchFanOut openWatchers(
            PeerCluster peer, IntFunction<WatchCreateRequest> watch, int count)
            throws IOException, InterruptedException {
        int streams = Math.min(STREAMS, count);
        return new WatchFanOut(
                peer.leaderEndpoint(), watch, count, streams, Math.min(CONNECTIONS, streams));
    }

    private void measure(String title, List<PeerCluster> peers, Burst burst)
            throws IOException, InterruptedException {
        for (PeerCluster peer : peers) {
            progress(title + ": " + peer.name() + " warms up");
            var _ = measureRound(peer, burst, warmUpSeconds);
        }
        print(
                String.format(
                        Locale.ROOT, "%s, values of %d bytes, %d rounds", title, valueSize, rounds),
                Delivery.FIGURES,
                measureInRounds(
                        title, rounds, peers, peer -> measureRound(peer, burst, roundSeconds)));
    }

    private static Delivery measureRound(PeerCluster peer, Burst burst, int seconds)
            throws IOException, InterruptedException {
        double cpuBefore = peer.cpuSeconds();
        long start = System.nanoTime();
        long events = 0;
        long nanos;
        do {
            events += burst.deliver(peer);
            nanos = System.nanoTime() - start;
        } while (nanos < TimeUnit.SECONDS.toNanos(seconds));
        return new Delivery(events * 1e9 / nanos, (peer.cpuSeconds() - cpuBefore) * 1e6 / events);
    }
}
