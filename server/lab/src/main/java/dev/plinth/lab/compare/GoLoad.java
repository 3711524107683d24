package dev.plinth.lab.compare;

import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.lab.conditions.LoopbackCertificate;
import dev.plinth.lab.counts.ContextSwitches;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import java.io.BufferedReader;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * Runs go-load (src/main/go), which calls a cluster with etcd's Go client.
 *
 * @param valueBytes size of a value, unless the flags of a {@link Case} set another
 * @param isNice whether go-load runs at the lowest priority
 */
public record GoLoad(Path program, int valueBytes, boolean isNice) {
    public static final Flag PROGRAM =
            Flag.text("go-load", ".peers/bin/go-load", "The program that makes the calls");

    /** The line that go-load prints first, when its connections are open. */
    public static final String STARTED = "started";

    /**
     * The loads. Updates are transactions that compare a revision first, as a Kubernetes API server
     * sends them.
     */
    enum Case {
        UPDATES("updates, 64 clients, 3 watchers", "-work update -clients 64 -watchers 3"),
        WRITES("updates, 64 clients", "-work update -clients 64"),
        EVENTS("updates, 4 clients, 100 watchers", "-work update -clients 4 -watchers 100"),
        ONE_CLIENT("updates, 1 client", "-work update -clients 1"),
        LIGHT("300 updates/s, 3 watchers", "-work update -clients 16 -rate 300 -watchers 3"),
        QUIET("30 updates/s, 3 watchers", "-work update -clients 4 -rate 30 -watchers 3"),
        GETS("gets beside 8 writers, 8 clients", "-work get -clients 8 -writers 8"),
        PAGES("pages of 500 keys, 4 clients", "-work list -clients 4"),
        LARGE("updates of 100 KB, 8 clients", "-work update -clients 8 -size 102400");

        final String title;
        private final String flags;

        Case(String title, String flags) {
            this.title = title;
            this.flags = flags;
        }
    }

    /**
     * The results of one run of go-load against one cluster. CPU time, context switches and memory
     * are the sums of all members.
     */
    record Round(
            double perSecond,
            double p50Millis,
            double p99Millis,
            double p999Millis,
            double cpuMicrosPerCall,
            double contextSwitchesPerCall,
            double anonymousMegabytes) {
        static final List<Figure<Round>> FIGURES =
                List.of(
                        new Figure<>(
                                "calls per second", Round::perSecond, /* isHigherBetter= */ true),
                        new Figure<>("latency p50, ms", Round::p50Millis),
                        new Figure<>("latency p99, ms", Round::p99Millis),
                        new Figure<>("latency p99.9, ms", Round::p999Millis),
                        new Figure<>("CPU per call, microseconds", Round::cpuMicrosPerCall),
                        new Figure<>("context switches per call", Round::contextSwitchesPerCall),
                        new Figure<>("anonymous, MB", Round::anonymousMegabytes));
    }

    GoLoad(Path program, int valueBytes) {
        this(program, valueBytes, /* isNice= */ false);
    }

    public static GoLoad of(ParsedFlags flags, int valueBytes) throws CommandFailure {
        Path program = Path.of(flags.text(PROGRAM.name()));
        if (!Files.isRegularFile(program) || !Files.isExecutable(program)) {
            throw new CommandFailure(
                    "--go-load: there is no program %s. In a checkout, \".ci/get-peers.sh .peers --go-client\" builds it"
                            .formatted(program));
        }
        return new GoLoad(program, valueBytes);
    }

    GoLoad atLowestPriority() {
        return new GoLoad(program, valueBytes, /* isNice= */ true);
    }

    /** Writes each key once. */
    public void fill(PeerCluster cluster) throws IOException, InterruptedException {
        var _ = run(cluster, "-work fill -clients 64");
    }

    Round measure(PeerCluster cluster, Case load, int seconds)
            throws IOException, InterruptedException {
        return measure(cluster, load.flags, seconds);
    }

    Round measure(PeerCluster cluster, String flags, int seconds)
            throws IOException, InterruptedException {
        return run(cluster, flags + " -seconds " + seconds);
    }

    /** Runs go-load with a deadline for each call, and returns the calls per second that met it. */
    double servedPerSecond(PeerCluster cluster, String flags, int deadlineSeconds, int seconds)
            throws IOException, InterruptedException {
        Process process =
                start(cluster, flags + " -deadline " + deadlineSeconds + "s -seconds " + seconds);
        try (BufferedReader output = process.inputReader(StandardCharsets.UTF_8)) {
            List<String> lines = output.lines().toList();
            if (process.waitFor() != 0 || lines.size() != 4) {
                throw new IOException(
                        "%s %s failed against %s".formatted(program, flags, cluster.name()));
            }
            long calls = Long.parseLong(lines.get(1).split(" ", -1)[0]);
            long failed = Long.parseLong(lines.get(3).split(" ", -1)[1]);
            return (double) (calls - failed) / seconds;
        } finally {
            process.destroyForcibly();
        }
    }

    /** Starts go-load with flags that are separated by spaces. The caller must end the process. */
    public Process start(PeerCluster cluster, String flags) throws IOException {
        return start(cluster, cluster.members(), flags);
    }

    /** Starts go-load like the method above, with only these members as its endpoints. */
    public Process start(PeerCluster cluster, List<PeerProcess> endpoints, String flags)
            throws IOException {
        return new ProcessBuilder(command(cluster, endpoints, flags))
                .redirectError(Redirect.INHERIT)
                .start();
    }

    /**
     * Runs go-load to its end. Its result line has the number of calls, the seconds that they took
     * in all, and the p50 and p99 in milliseconds. The next line has the p99.9.
     */
    private Round run(PeerCluster cluster, String flags) throws IOException, InterruptedException {
        Process process = start(cluster, flags);
        try (BufferedReader output = process.inputReader(StandardCharsets.UTF_8)) {
            // The handshakes come before the first line, so their CPU time does not count.
            boolean isStarted = STARTED.equals(output.readLine());
            double cpuBefore = cluster.cpuSeconds();
            ContextSwitches switches = new ContextSwitches(cluster.pids());
            String result;
            double cpuSeconds;
            // The switches are counted until this block closes the counter.
            try (switches) {
                result = output.readLine();
                cpuSeconds = cluster.cpuSeconds() - cpuBefore;
            }
            // A go-load that was built for an earlier release does not print this line.
            String p999 = Objects.requireNonNullElse(output.readLine(), "");
            if (process.waitFor() != 0) {
                throw new IOException(
                        "%s %s failed against %s".formatted(program, flags, cluster.name()));
            }
            if (!isStarted || result == null || !result.matches("\\d+( \\d+\\.\\d+){3}")) {
                throw new IOException(program + " does not print what go-load prints");
            }
            String[] numbers = result.split(" ");
            double calls = Double.parseDouble(numbers[0]);
            return new Round(
                    calls / Double.parseDouble(numbers[1]),
                    Double.parseDouble(numbers[2]),
                    Double.parseDouble(numbers[3]),
                    p999.matches("\\d+\\.\\d+") ? Double.parseDouble(p999) : Double.NaN,
                    cpuSeconds * 1e6 / calls,
                    switches.all().total() / calls,
                    cluster.anonymousBytes() / 1e6);
        } finally {
            process.destroyForcibly();
        }
    }

    private List<String> command(PeerCluster cluster, List<PeerProcess> endpoints, String flags) {
        List<String> words = new ArrayList<>(isNice ? List.of("nice", "-n", "19") : List.of());
        words.add(program.toAbsolutePath().toString());
        List<String> urls = endpoints.stream().map(PeerProcess::clientUrl).toList();
        words.add("-endpoints=" + String.join(",", urls));
        words.add("-size=" + valueBytes);
        LoopbackCertificate tls = cluster.certificate();
        if (tls != null) {
            words.add("-cert=" + tls.certificate());
            words.add("-key=" + tls.key());
        }
        words.addAll(List.of(flags.split(" ")));
        return words;
    }
}
