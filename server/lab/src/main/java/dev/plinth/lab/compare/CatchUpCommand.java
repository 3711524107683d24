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
 * after a long absence. A <em>peer</em> is one of the servers that are compared.
 */
final class CatchUpCommand extends PeerMeasurement {
    private static final double MEBI = 1 << 20;

    private final PeerFlags peerFlags;
    private final int behindMebibytes;
    private final Workload.Requests missedWrites;
    private final int putsPerSecond;
    private final Duration phaseLength;
    private final int warmUpPuts;
    private final boolean pausesFollower;
    private final int rounds;

    private CatchUpCommand(Console console, ParsedFlags flags) throws CommandFailure {
        super(console);
        peerFlags = new PeerFlags(flags);
        behindMebibytes = flags.count("behind", /* min= */ 1);
        missedWrites = Follower.missedWrites(flags, "val-size");
        putsPerSecond = flags.count("rate", /* min= */ 1);
        phaseLength = Duration.ofSeconds(flags.count("seconds", /* min= */ 1));
        warmUpPuts = flags.count("warm-up", /* min= */ 1);
        pausesFollower = flags.isOn("pause");
        rounds = flags.count("rounds", /* min= */ 1);
    }

    static Command command(Console console) {
        Command command =
                commandWithPeerFlags(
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
        return withMeasurement(command, console, CatchUpCommand::new);
    }

    @Override
    protected void run() throws IOException, InterruptedException {
        Map<String, List<CatchUpResult>> results = new LinkedHashMap<>();
        for (String name : peerFlags.names()) {
            List<CatchUpResult> measured = new ArrayList<>();
            results.put(name, measured);
            for (int round = 0; round < rounds; round++) {
                try (PeerFlags.RunningPeers alone = peerFlags.startAlone(name, Follower.MEMBERS)) {
                    measured.add(measure(alone.onlyPeer()));
                }
            }
        }
        print(
                String.format(
                        Locale.ROOT,
                        "Three members, one follower %s during %d MiB of writes with values of %d bytes; %d puts/s of %d bytes",
                        pausesFollower ? "paused" : "stopped",
                        behindMebibytes,
                        missedWrites.value().size(),
                        putsPerSecond,
                        PacedPuts.VALUE_BYTES),
                CatchUpResult.FIGURES,
                results);
    }

    private CatchUpResult measure(PeerCluster cluster) throws IOException, InterruptedException {
        Follower follower = Follower.of(cluster, pausesFollower);
        PeerProcess leader = follower.leader();
        CatchUpResult result = new CatchUpResult();
        Workload.Requests small = Workload.Requests.of(/* keyCount= */ 1000, PacedPuts.VALUE_BYTES);
        progress(cluster, "warming up");
        follower.writeToLeader(small, warmUpPuts);
        progress(cluster, "timing puts with all members up");
        try (PacedPuts puts = new PacedPuts(leader.endpoint(), putsPerSecond, small.value())) {
            // The wait before the phase lets the just-in-time compilers finish.
            result.undisturbed =
                    CatchUpResult.Times.of(
                            puts.measurePhase(/* settle= */ phaseLength, phaseLength));
            progress(cluster, "taking a follower away for a moment");
            follower.takeOffline();
            puts.startPhase();
            result.followerMebibytesBefore = bringBack(follower, phaseLength).peakMebibytes();
            result.afterShortAbsence = CatchUpResult.Times.of(puts.finishPhase());
        }
        follower.takeOffline();
        progress(cluster, "writing to the others");
        follower.writeToLeader(missedWrites, missedWrites.keyCount());
        result.behindMebibytes =
                (double) missedWrites.keyCount() * missedWrites.value().size() / MEBI;
        long snapshotsBefore = follower.snapshotsSent();
        try (PacedPuts puts = new PacedPuts(leader.endpoint(), putsPerSecond, small.value())) {
            progress(cluster, "timing puts with the follower away");
            try (ResidentPeak peak = new ResidentPeak(leader::anonymousBytes)) {
                // The wait before the phase lets the last writes reach the database file.
                result.away =
                        CatchUpResult.Times.of(
                                puts.measurePhase(/* settle= */ phaseLength, phaseLength));
                result.leaderMebibytesBefore = peak.bytes() / MEBI;
            }
            progress(cluster, "bringing the follower back");
            try (ResidentPeak peak = new ResidentPeak(leader::anonymousBytes)) {
                FollowerRecovery recovery = bringBack(follower, Duration.ZERO);
                Latencies phase = puts.finishPhase();
                result.catchingUp = CatchUpResult.Times.of(phase);
                result.failures = phase.failures();
                result.seconds = recovery.seconds();
                result.followerMebibytesDuring = recovery.peakMebibytes();
                result.leaderMebibytesDuring = peak.bytes() / MEBI;
            }
        }
        cluster.requireLeader(leader);
        result.snapshots = follower.snapshotsSent() - snapshotsBefore;
        return result;
    }

    /** Time until the follower had caught up, and its peak memory in MiB. */
    private record FollowerRecovery(double seconds, double peakMebibytes) {}

    /**
     * Resumes or restarts the follower, and waits until it has caught up. Then it goes on measuring
     * the follower's memory for {@code extraTime}.
     */
    private static FollowerRecovery bringBack(Follower follower, Duration extraTime)
            throws IOException, InterruptedException {
        try (ResidentPeak peak = new ResidentPeak(follower.process()::anonymousBytes)) {
            long start = System.nanoTime();
            follower.bringBack();
            double took = (System.nanoTime() - start) / 1e9;
            sleep(extraTime);
            return new FollowerRecovery(took, peak.bytes() / MEBI);
        }
    }

    private void progress(PeerCluster cluster, String text) {
        progress(cluster.name() + ": " + text);
    }
}
