package dev.plinth.lab.slowdisk;

import dev.plinth.lab.compare.GoLoad;
import dev.plinth.lab.compare.PeerCluster;
import dev.plinth.lab.compare.PeerProcess;
import java.io.BufferedReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;

/**
 * One running Go client of {@code bench slow-disk}. It makes puts, gets and lease renewals at a
 * fixed rate, and has a watch and a lease of 5 s at each of its endpoints. Closing kills it.
 */
final class MixedLoad implements AutoCloseable {
    static final Duration SLOW = Duration.ofMillis(50);
    static final Duration DEADLINE = Duration.ofSeconds(2);

    /**
     * What has become of the calls or events of one kind.
     *
     * @param slowPercent includes the failed ones
     * @param longestMillis a failed call counts with its deadline
     */
    record Tally(double slowPercent, double failedPercent, double longestMillis) {
        static Tally parse(String line) {
            String[] words = line.split(" ");
            double due = Long.parseLong(words[1]);
            return new Tally(
                    100 * Long.parseLong(words[2]) / due,
                    100 * Long.parseLong(words[3]) / due,
                    Double.parseDouble(words[4]));
        }
    }

    /** What the client has seen. */
    record Outcome(
            Tally puts,
            Tally gets,
            Tally events,
            Tally renewals,
            int endedLeases,
            int reconnectedWatches) {}

    private final GoLoad goLoad;
    private final Process process;
    private final BufferedReader output;

    /**
     * Starts the client, and does not wait for it.
     *
     * @param prefix what its keys begin with. No other client may write there
     * @param rate calls of each kind per second
     */
    MixedLoad(
            GoLoad goLoad,
            PeerCluster cluster,
            List<PeerProcess> endpoints,
            String prefix,
            int rate,
            int seconds)
            throws IOException {
        String flags =
                "-work mixed -prefix %s -rate %s -seconds %s -slow %sms -deadline %sms"
                        .formatted(prefix, rate, seconds, SLOW.toMillis(), DEADLINE.toMillis());
        this.goLoad = goLoad;
        this.process = goLoad.start(cluster, endpoints, flags);
        this.output = process.inputReader(StandardCharsets.UTF_8);
    }

    /** Waits until the client has its connections, watches and leases, and begins to call. */
    void awaitStart() throws IOException {
        if (!GoLoad.STARTED.equals(output.readLine())) {
            throw new IOException(
                    goLoad.program() + " did not start. If it does not know -slow, build it again");
        }
    }

    Outcome awaitOutcome() throws IOException, InterruptedException {
        List<String> lines = output.lines().toList();
        if (process.waitFor() != 0 || lines.size() != 5) {
            throw new IOException(goLoad.program() + " -work mixed has failed");
        }
        String[] last = lines.getLast().split(" ");
        return new Outcome(
                Tally.parse(lines.get(0)),
                Tally.parse(lines.get(1)),
                Tally.parse(lines.get(2)),
                Tally.parse(lines.get(3)),
                Integer.parseInt(last[0]),
                Integer.parseInt(last[1]));
    }

    @Override
    public void close() {
        process.destroyForcibly();
    }
}
