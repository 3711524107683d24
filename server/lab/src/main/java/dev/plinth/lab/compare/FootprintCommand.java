package dev.plinth.lab.compare;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.lab.compare.Footprint.Resident;
import dev.plinth.lab.conditions.OldGeneration;
import dev.plinth.lab.counts.ResidentPeak;
import dev.plinth.lab.load.ClosedLoop;
import dev.plinth.lab.load.WatchFanOut;
import dev.plinth.lab.load.Workload;
import io.grpc.ManagedChannel;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * {@code bench footprint}: measures memory, restarts, long lists and watch fan-out with many keys.
 * Each step runs on all peers (the servers to compare), one at a time, before the next step starts.
 */
final class FootprintCommand extends PeerMeasurement {
    private static final double MEGA = 1e6;
    private static final double MEBI = 1 << 20;

    private final PeerFlags peerFlags;
    private final int keys;
    private final int valueSize;
    private final int clients;
    private final int connections;
    private final int restarts;
    private final int listedKeys;
    private final int watchers;
    private final int watchedPuts;

    private FootprintCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        peerFlags = new PeerFlags(flags);
        keys = flags.count("keys", /* min= */ 1);
        valueSize = flags.count("val-size", /* min= */ 0);
        clients = flags.count("clients", /* min= */ 1);
        connections = flags.count("conns", /* min= */ 1);
        restarts = flags.count("restarts", /* min= */ 1);
        listedKeys = flags.count("list", /* min= */ 0);
        watchers = flags.count("watchers", /* min= */ 0);
        watchedPuts = flags.count("watch-puts", /* min= */ 0);
    }

    static Command command(Console console) {
        Command command =
                commandWithPeerFlags(
                        "footprint",
                        "Measures memory, restarts, long lists and watches with many keys",
                        """
                        Loads a large key space into each server. Prints, with ratios to the first peer, the
                        memory after the load, after overwriting each key and after a restart; the time of a
                        restart; the extra memory for a long list; and how many events per second reach many
                        watchers of one key. Anonymous memory is RssAnon + RssShmem: resident memory without
                        mapped files.
                        """);
        command.flags(
                Flag.count("keys", 1_000_000, "Number of keys"),
                Flag.count("val-size", 256, "Bytes of a value"),
                Flag.count("clients", 256, "Number of concurrent clients that load the keys"),
                Flag.count("conns", 32, "Connections of those clients"),
                Flag.count("restarts", 3, "Number of timed restarts"),
                Flag.count("list", 100_000, "Number of keys in the long list"),
                Flag.count(
                        "watchers",
                        10_000,
                        "Watchers of one key, on 100 streams over 10 connections"),
                Flag.count("watch-puts", 100, "Puts per round that the watchers see"));
        return withMeasurement(command, console, FootprintCommand::new);
    }

    /**
     * A peer and its figures by round. Figures that are measured only once are in the first round.
     */
    private record PeerResults(PeerProcess peer, List<Footprint> rounds) {
        Footprint firstRound() {
            return round(0);
        }

        /** Returns the figures of a round, numbered from 0, and adds the round if it is new. */
        Footprint round(int number) {
            while (rounds.size() <= number) {
                rounds.add(new Footprint());
            }
            return rounds.get(number);
        }
    }

    private interface Step {
        void measure(PeerResults measured) throws IOException, InterruptedException;
    }

    @Override
    protected void run() throws IOException, InterruptedException {
        try (PeerFlags.RunningPeers running = peerFlags.startAll(/* members= */ 1)) {
            List<PeerResults> all = new ArrayList<>();
            for (PeerCluster peer : running.peers()) {
                all.add(new PeerResults(peer.members().getFirst(), new ArrayList<>()));
            }
            runOnAllPeers("load", all, this::load);
            runOnAllPeers("overwrite", all, this::overwrite);
            for (int i = 0; i < restarts; i++) {
                int round = i;
                runOnAllPeers("restart", all, each -> restart(each, each.round(round)));
            }
            runOnAllPeers("list", all, this::list);
            // The watchers are measured in as many rounds as the restarts.
            for (int i = 0; watchers > 0 && i < restarts; i++) {
                int round = i;
                runOnAllPeers("watch", all, each -> watch(each, each.round(round)));
            }
            runOnAllPeers("end", all, this::measureFinalMemory);
            Map<String, List<Footprint>> results = new LinkedHashMap<>();
            all.forEach(each -> results.put(each.peer().serverName(), each.rounds()));
            print(
                    String.format(
                            Locale.ROOT,
                            "%,d keys, values of %d bytes; lists of %,d keys; %,d watchers",
                            keys,
                            valueSize,
                            listedKeys,
                            watchers),
                    Footprint.FIGURES,
                    results);
        }
    }

    private void runOnAllPeers(String name, List<PeerResults> all, Step step)
            throws IOException, InterruptedException {
        for (PeerResults each : all) {
            progress(name + ": " + each.peer().serverName());
            step.measure(each);
        }
    }

    private void load(PeerResults measured) throws IOException, InterruptedException {
        Footprint figures = measured.firstRound();
        double cpuBefore = measured.peer().cpuSeconds();
        figures.loadPutsPerSecond = putAll(measured.peer());
        figures.cpuSecondsPer100kPuts = (measured.peer().cpuSeconds() - cpuBefore) * 100_000 / keys;
        figures.afterLoad = Resident.of(measured.peer());
    }

    private void overwrite(PeerResults measured) throws IOException, InterruptedException {
        putAll(measured.peer());
        measured.firstRound().afterOverwrite = Resident.of(measured.peer());
    }

    /** Puts each key once, and returns the puts per second. */
    private double putAll(PeerProcess peer) throws IOException, InterruptedException {
        return ClosedLoop.put(peer.endpoint(), connections, requests(), clients, keys).perSecond();
    }

    private Workload.Requests requests() {
        return Workload.Requests.of(keys, valueSize);
    }

    private void restart(PeerResults measured, Footprint figures)
            throws IOException, InterruptedException {
        PeerProcess peer = measured.peer();
        long start = System.nanoTime();
        long startupNanos = peer.restart();
        figures.restartSeconds = startupNanos / 1e9;
        // Time the first read from the start of the new process: leave out how long the old one
        // took to stop.
        long stoppingNanos = System.nanoTime() - start - startupNanos;
        try (Reader reader = new Reader(peer)) {
            reader.stub().range(requests().get(/* number= */ 0, /* serializable= */ false));
            figures.firstReadSeconds = (System.nanoTime() - start - stoppingNanos) / 1e9;
        }
        figures.afterRestart = Resident.of(peer);
    }

    private void list(PeerResults measured) throws IOException {
        PeerProcess peer = measured.peer();
        Footprint figures = measured.firstRound();
        try (Reader reader = new Reader(peer)) {
            RangeRequest all =
                    RangeRequest.newBuilder()
                            .setKey(ByteString.copyFromUtf8("bench/"))
                            .setRangeEnd(ByteString.copyFromUtf8("bench0"))
                            .build();
            RangeRequest some = all.toBuilder().setLimit(listedKeys).build();
            figures.listExtraMebibytes = measureList(peer, reader, some, figures);
            figures.listAgainExtraMebibytes = measureList(peer, reader, some, figures);
            RangeRequest count = all.toBuilder().setCountOnly(true).build();
            reader.stub().range(count); // warms up
            long start = System.nanoTime();
            reader.stub().range(count);
            figures.countMillis = (System.nanoTime() - start) / 1e6;
        }
    }

    /**
     * Makes a request, and stores how long it takes in {@code figures.listMillis}. Returns by how
     * many MiB the server's memory grew meanwhile.
     */
    private static double measureList(
            PeerProcess peer, Reader reader, RangeRequest request, Footprint figures)
            throws IOException {
        long before = peer.anonymousBytes();
        try (ResidentPeak peak = new ResidentPeak(peer::anonymousBytes)) {
            long start = System.nanoTime();
            reader.stub().range(request);
            figures.listMillis = (System.nanoTime() - start) / 1e6;
            return (Math.max(peak.bytes(), peer.anonymousBytes()) - before) / MEBI;
        }
    }

    private void watch(PeerResults measured, Footprint figures)
            throws IOException, InterruptedException {
        PeerProcess peer = measured.peer();
        Workload.Requests requests = requests();
        int streams = Math.min(100, watchers);
        try (WatchFanOut fanOut =
                new WatchFanOut(
                        peer.endpoint(),
                        requests.key(0),
                        watchers,
                        streams,
                        Math.min(10, streams))) {
            fanOut.putAndAwaitEvents(
                    Math.max(1, watchedPuts / 4), requests.value(), watchers); // warms up
            double cpuBefore = peer.cpuSeconds();
            long nanos = fanOut.putAndAwaitEvents(watchedPuts, requests.value(), watchers);
            double events = (double) watchedPuts * watchers;
            figures.eventsPerSecond = events * 1e9 / nanos;
            figures.cpuSecondsPerMillionEvents = (peer.cpuSeconds() - cpuBefore) * MEGA / events;
            figures.withWatchers = Resident.of(peer);
        }
    }

    private void measureFinalMemory(PeerResults measured) throws IOException, InterruptedException {
        measured.firstRound().atEnd = Resident.of(measured.peer());
        measured.firstRound().oldGenerationMegabytes =
                OldGeneration.usedBytes(measured.peer().pid()) / MEGA;
    }

    /** A connection that accepts responses of any size. */
    private record Reader(ManagedChannel channel, KVGrpc.KVBlockingStub stub)
            implements AutoCloseable {
        Reader(PeerProcess peer) {
            this(WatchUnderLists.channel(peer.endpoint()));
        }

        private Reader(ManagedChannel channel) {
            this(channel, KVGrpc.newBlockingStub(channel));
        }

        @Override
        public void close() {
            channel.shutdownNow();
        }
    }
}
