package dev.plinth.lab.compare;

import com.google.protobuf.MessageLite;
import dev.plinth.lab.compare.ComparisonTable.Figure;
import dev.plinth.lab.compare.Footprint.Resident;
import dev.plinth.lab.load.ClosedLoop;
import dev.plinth.lab.load.Workload;
import dev.plinth.tools.cli.Command;
import dev.plinth.tools.cli.CommandFailure;
import dev.plinth.tools.cli.Flag;
import dev.plinth.tools.cli.ParsedFlags;
import dev.plinth.tools.text.Console;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.function.LongFunction;
import java.util.random.RandomGenerator;

/**
 * Measures how much slower a server is with many keys than with few. Each peer runs twice, so that
 * both sizes are measured in the same round and a change of the machine's speed affects both.
 */
final class ScaleCommand extends PeerMeasurement {
    private static final int CONNECTIONS = 16;

    /** More than any server needs for a key and its revision, with half-empty pages. */
    private static final long BYTES_PER_KEY = 512;

    /** What a pair takes in the file besides its value. */
    private static final long STORED_KEY_BYTES = 80;

    /** Room for the puts of the rounds. */
    private static final long SPARE_BYTES = 4L << 30;

    private record Rates(double few, double many) {
        static final List<Figure<Rates>> FIGURES =
                List.of(
                        new Figure<>("calls per second: few keys", Rates::few, true),
                        new Figure<>("calls per second: many keys", Rates::many, true),
                        new Figure<>("many keys to few keys", each -> each.many / each.few, true));
    }

    private record Restart(double readySeconds, double firstReadSeconds, Resident memory) {
        static final List<Figure<Restart>> FIGURES =
                List.of(
                        new Figure<>("ready, s", Restart::readySeconds),
                        new Figure<>("first read, s", Restart::firstReadSeconds),
                        new Figure<>("anonymous, MB", each -> each.memory.anonymous()),
                        new Figure<>("resident, MB", each -> each.memory.total()));
    }

    private final Contest contest;
    private final Workload.Requests few;
    private final Workload.Requests many;
    private final boolean isScattered;
    private final int clients;
    private final int rounds;
    private final Duration round;
    private final Duration warmUp;
    private final int restarts;
    private final int kills;
    private final boolean isCold;
    private final boolean isHot;

    private ScaleCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        int valueSize = flags.count("val-size", 0);
        few = Workload.Requests.of(flags.count("few-keys", 1), valueSize);
        many = Workload.Requests.of(flags.count("keys", 1), valueSize);
        long quota = many.keySpace() * (BYTES_PER_KEY + 2L * valueSize) + SPARE_BYTES;
        contest = new Contest(flags);
        contest.addUnlessGiven("--quota-backend-bytes", quota);
        isScattered = flags.isOn("scattered");
        clients = flags.count("clients", 1);
        rounds = flags.count("rounds", 1);
        round = Duration.ofNanos(flags.nanos("round"));
        warmUp = Duration.ofNanos(flags.nanos("warm-up-time"));
        restarts = flags.count("restarts", 0);
        kills = flags.count("kills", 0);
        isCold = flags.isOn("empty-cache");
        isHot = flags.isOn("hot");
    }

    static Command command(Console console) {
        Command command =
                withPeers(
                        "scale",
                        "Compares the speed with many keys and with few",
                        """
                        Starts each server twice, and loads few keys into one and many into the other, with
                        large transactions. Measures gets and puts of scattered keys in interleaved rounds, and
                        then restarts with many keys. Prints medians, (lowest-highest), and ratios to the first
                        peer. A command without --quota-backend-bytes gets a quota that is large enough.
                        """);
        command.flags(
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
                        "Length of each server's warm-up for gets, and for puts"),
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
        return runs(command, console, ScaleCommand::new);
    }

    @Override
    void run() throws IOException, InterruptedException {
        try (Contest.Running large = contest.start(1)) {
            requireSpace(large);
            try (Contest.Running small = contest.start(1)) {
                for (PeerCluster peer : large.peers()) {
                    load(small.peer(peer.name()), few);
                    load(peer, many);
                }
                // Gets come first, while each key has a single version.
                compare(Workload.GET, small, large);
                compare(Workload.PUT, small, large);
            }
            timeStarts("restart", restarts, false, large);
            timeStarts("restart after kill -9", kills, true, large);
        }
    }

    /** Fails now rather than after a long load. */
    private void requireSpace(Contest.Running running) throws IOException {
        long keys = (long) many.keySpace() + few.keySpace();
        // Pages are about four fifths full.
        long needed =
                running.peers().size() * keys * (many.value().size() + STORED_KEY_BYTES) * 5 / 4;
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

    private void timeStarts(String title, int count, boolean isKilled, Contest.Running running)
            throws IOException, InterruptedException {
        if (count > 0) {
            print(
                    String.format(
                            Locale.ROOT,
                            "%s with %,d keys, values of %d bytes, %d rounds",
                            title,
                            many.keySpace(),
                            many.value().size(),
                            count),
                    Restart.FIGURES,
                    inRounds(title, count, running.peers(), peer -> restart(peer, isKilled)));
        }
    }

    private void load(PeerCluster peer, Workload.Requests keys)
            throws IOException, InterruptedException {
        progress(String.format(Locale.ROOT, "%s loads %,d keys", peer.name(), keys.keySpace()));
        try (ClosedLoop loop = new ClosedLoop(peer.leader(), CONNECTIONS)) {
            loop.load(isScattered ? keys : keys.inKeyOrder(), keys.keySpace());
        }
    }

    private void compare(Workload workload, Contest.Running small, Contest.Running large)
            throws IOException, InterruptedException {
        for (PeerCluster peer : large.peers()) {
            progress(workload + ": " + peer.name() + " warms up");
            var _ = rates(workload, small.peer(peer.name()), peer, warmUp);
        }
        print(
                String.format(
                        Locale.ROOT,
                        "%s, %d clients, %,d and %,d keys, values of %d bytes, %d rounds",
                        workload,
                        clients,
                        few.keySpace(),
                        many.keySpace(),
                        many.value().size(),
                        rounds),
                Rates.FIGURES,
                inRounds(
                        workload.name(),
                        rounds,
                        large.peers(),
                        peer -> rates(workload, small.peer(peer.name()), peer, round)));
    }

    private Rates rates(Workload workload, PeerCluster small, PeerCluster large, Duration each)
            throws IOException, InterruptedException {
        return new Rates(
                rate(workload, small, few, each), rate(workload, large, isHot ? few : many, each));
    }

    private double rate(Workload workload, PeerCluster peer, Workload.Requests keys, Duration time)
            throws IOException, InterruptedException {
        // Keys in the order of the load would be neighbours in the file, and so in the caches.
        RandomGenerator random = new SplittableRandom();
        LongFunction<MessageLite> requests =
                _ -> workload.request(keys, random.nextInt(keys.keySpace()));
        try (ClosedLoop loop = new ClosedLoop(peer.leader(), Math.min(clients, CONNECTIONS))) {
            loop.run(workload.method(), requests, clients, clients); // opens the connections
            return loop.runFor(workload.method(), requests, clients, time)
                    .requireNoFailure()
                    .perSecond();
        }
    }

    private Restart restart(PeerCluster peer, boolean isKilled)
            throws IOException, InterruptedException {
        PeerProcess member = peer.members().getFirst();
        if (isKilled) {
            var _ = rate(Workload.PUT, peer, isHot ? few : many, warmUp);
            member.kill();
        } else {
            member.stop();
        }
        if (isCold) {
            member.dropCache();
        }
        long ready = member.timedStart();
        try (ClosedLoop loop = new ClosedLoop(member.endpoint(), 1)) {
            long read = loop.run(Workload.GET, many, 1, 1).elapsedNanos();
            return new Restart(ready / 1e9, (ready + read) / 1e9, Resident.of(member));
        }
    }
}
