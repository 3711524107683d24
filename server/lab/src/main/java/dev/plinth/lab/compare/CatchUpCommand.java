package dev.plinth.lab.compare;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.lab.counts.ResidentPeak;
import dev.plinth.lab.load.PacedPuts;
import dev.plinth.lab.load.Workload;
import dev.plinth.tools.load.Latencies;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * {@code bench catch-up}: measures what a follower costs the other members while it catches up
 * after a long absence.
 */
final class CatchUpCommand extends PeerMeasurement {
    private static final double MEBI = 1 << 20;

    private final PeerFlags peerFlags;
    private final int behindMebibytes;
    private final Workload.Requests missedWrites;
    private final int rate;
    private final Duration phaseLength;
    private final int warmUpPuts;
    private final boolean isPaused;
    private final int rounds;

    private CatchUpCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        peerFlags = new PeerFlags(flags);
        behindMebibytes = flags.count("behind", /* min= */ 1);
        missedWrites = Follower.missedWrites(flags, "val-size");
        rate = flags.count("rate", /* min= */ 1);
        phaseLength = Duration.ofSeconds(flags.count("seconds", /* min= */ 1));
        warmUpPuts = flags.count("warm-up", /* min= */ 1);
        isPaused = flags.isOn("pause");
        rounds = flags.count("rounds", /* min= */ 1);
    }

    static Command command(Console console) {
        Command command =
                withPeers(
                        "catch-up",
                        "Measures what a follower costs the others after an absence",
                        """
                        Stops one of two followers, writes to the others, and starts it again, with puts at a
                        steady rate. Prints the latency of the puts and the memory of leader and follower. For
                        comparison, it also measures with all members up, with the follower away, and after an
                        absence without missed writes.

                        With --pause the follower is suspended instead of stopped, which leaves out the cost of
                        its start. The latency of a put counts from when it was due. Memory is the peak of
                        RssAnon + RssShmem.
                        """);
        command.flags(
                Flag.count("behind", 1024, "MiB written while the follower is away"),
                Flag.count("val-size", 16_384, "Value size of those writes in bytes"),
                Flag.count("rate", 300, "Timed puts per second"),
                Flag.count("seconds", 10, "How long the undisturbed phases last"),
                Flag.count("warm-up", 50_000, "Puts to warm up"),
                Flag.bool("pause", "Suspend the follower with SIGSTOP instead of stopping it"),
                Flag.count("rounds", 1, "Number of rounds"));
        return runs(command, console, CatchUpCommand::new);
    }

    @Override
    protected void run() throws IOException, InterruptedException {
        Map<String, List<CatchUp>> results = new LinkedHashMap<>();
        for (String name : peerFlags.names()) {
            List<CatchUp> measured = new ArrayList<>();
            results.put(name, measured);
            for (int round = 0; round < rounds; round++) {
                try (PeerFlags.Running alone = peerFlags.startAlone(name, Follower.MEMBERS)) {
                    measured.add(measure(alone.only()));
                }
            }
        }
        print(
                String.format(
                        Locale.ROOT,
                        "Three members, one follower %s during %d MiB of writes with values of %d bytes; %d puts/s of %d bytes",
                        isPaused ? "paused" : "stopped",
                        behindMebibytes,
                        missedWrites.value().size(),
                        rate,
                        PacedPuts.VALUE_BYTES),
                CatchUp.FIGURES,
                results);
    }

    private CatchUp measure(PeerCluster cluster) throws IOException, InterruptedException {
        Follower follower = Follower.of(cluster, isPaused);
        PeerProcess leader = follower.leader();
        CatchUp result = new CatchUp();
        Workload.Requests small = Workload.Requests.of(/* keySpace= */ 1000, PacedPuts.VALUE_BYTES);
        progress(cluster, "warming up");
        follower.writeToLeader(small, warmUpPuts);
        progress(cluster, "timing puts with all members up");
        try (PacedPuts puts = new PacedPuts(leader.endpoint(), rate, small.value())) {
            // The wait before the phase lets the just-in-time compilers finish.
            result.undisturbed =
                    CatchUp.Times.of(puts.measurePhase(/* settle= */ phaseLength, phaseLength));
            progress(cluster, "taking a follower away for a moment");
            follower.takeAway();
            puts.startPhase();
            result.followerBefore = bringBack(follower, phaseLength).peakMebibytes();
            result.inStep = CatchUp.Times.of(puts.nextPhase());
        }
        follower.takeAway();
        progress(cluster, "writing to the others");
        follower.writeToLeader(missedWrites, missedWrites.keySpace());
        result.behindMebibytes =
                (double) missedWrites.keySpace() * missedWrites.value().size() / MEBI;
        long sentBefore = follower.snapshotsSent();
        try (PacedPuts puts = new PacedPuts(leader.endpoint(), rate, small.value())) {
            progress(cluster, "timing puts with the follower away");
            try (ResidentPeak peak = new ResidentPeak(leader::anonymousBytes)) {
                // The wait before the phase lets the last writes reach the database file.
                result.away =
                        CatchUp.Times.of(puts.measurePhase(/* settle= */ phaseLength, phaseLength));
                result.leaderBefore = peak.bytes() / MEBI;
            }
            progress(cluster, "bringing the follower back");
            try (ResidentPeak peak = new ResidentPeak(leader::anonymousBytes)) {
                Return end = bringBack(follower, Duration.ZERO);
                Latencies phase = puts.nextPhase();
                result.catchingUp = CatchUp.Times.of(phase);
                result.failures = phase.failures();
                result.seconds = end.seconds();
                result.followerDuring = end.peakMebibytes();
                result.leaderDuring = peak.bytes() / MEBI;
            }
        }
        result.snapshots = follower.snapshotsSent() - sentBefore;
        return result;
    }

    /** Time until the follower had caught up, and its peak memory in MiB. */
    private record Return(double seconds, double peakMebibytes) {}

    /**
     * Resumes or restarts the follower, and waits until it has caught up. Then it goes on measuring
     * the follower's memory for {@code more}.
     */
    private static Return bringBack(Follower follower, Duration more)
            throws IOException, InterruptedException {
        try (ResidentPeak peak = new ResidentPeak(follower.process()::anonymousBytes)) {
            long start = System.nanoTime();
            follower.bringBack();
            double took = (System.nanoTime() - start) / 1e9;
            runFor(more);
            return new Return(took, peak.bytes() / MEBI);
        }
    }

    private void progress(PeerCluster cluster, String text) {
        progress(cluster.name() + ": " + text);
    }
}
