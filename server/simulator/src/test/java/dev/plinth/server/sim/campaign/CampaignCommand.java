package dev.plinth.server.sim.campaign;

import dev.plinth.server.sim.ServerSimulationCampaign;
import java.io.IOException;
import java.io.PrintStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/** The program behind {@code .ci/campaign}, whose {@code --help} describes the arguments. */
public final class CampaignCommand {
    /** The seeds that have ever failed, relative to the top of the checkout. */
    static final Path FAILED_SEEDS = Path.of(".ci", "failed-seeds.txt");

    private static final long RANDOM_FIRST_MAX = 1L << 40;
    private static final int THREADS_MAX = 4096;

    private final List<Simulator> simulators;
    private final Path top;
    private final PrintStream out;
    private final Consumer<Campaign> onStart;

    /**
     * @param top the folder that relative paths start from
     * @param onStart receives the campaign before it runs, to stop it later
     */
    CampaignCommand(
            List<Simulator> simulators, Path top, PrintStream out, Consumer<Campaign> onStart) {
        this.simulators = simulators;
        this.top = top;
        this.out = out;
        this.onStart = onStart;
    }

    @SuppressWarnings("SystemOut")
    public static void main(String[] args) throws InterruptedException {
        ServerSimulationCampaign.quietLog();
        System.exit(
                new CampaignCommand(
                                Simulators.ALL,
                                Path.of(""),
                                System.out,
                                CampaignCommand::stopAtSignal)
                        .run(List.of(args)));
    }

    private static void stopAtSignal(Campaign campaign) {
        Runnable stop =
                () -> {
                    try {
                        campaign.stop();
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                };
        Runtime.getRuntime().addShutdownHook(new Thread(stop));
    }

    /** Returns the exit code. */
    int run(List<String> arguments) throws InterruptedException {
        try {
            Options options = Options.parse(arguments);
            boolean hasPassed =
                    switch (options.word(0).orElse("")) {
                        case "list" -> list(options);
                        case "replay" -> replay(options);
                        case "gate" -> gate(options);
                        case "failed" -> failed(options);
                        case "continue" -> resume(options);
                        default -> start(options);
                    };
            return hasPassed ? 0 : 1;
        } catch (IllegalArgumentException e) {
            out.println("campaign: " + e.getMessage());
            return 2;
        } catch (IOException e) {
            out.println("campaign: " + e);
            return 2;
        }
    }

    private boolean list(Options options) {
        options.allow(1, Set.of());
        for (Simulator each : simulators) {
            out.printf(
                    "%-17s weight %2d, %3d new seeds in the gate%n",
                    each.name(), each.weight(), each.gateSeeds());
        }
        return true;
    }

    /** Prints each line at once, so that the trace of a seed that hangs shows where. */
    private boolean replay(Options options) {
        options.allow(3, Set.of());
        Simulator simulator = Options.simulator(options.word(1).orElse(""), simulators);
        long seed = Options.number("the seed", options.word(2).orElse(""));
        try {
            out.println("passed: " + simulator.check(seed, out::println).summary());
            return true;
        } catch (RuntimeException | Error e) {
            out.print("FAILED: ");
            e.printStackTrace(out);
            return false;
        }
    }

    private boolean start(Options options) throws IOException, InterruptedException {
        options.allow(1, Set.of("--seeds", "--only", "--first", "--threads", "--hang", "--state"));
        if (options.words().isEmpty() && options.text("--seeds").isEmpty()) {
            throw new IllegalArgumentException("give a time or --seeds; --help explains them");
        }
        Progress progress = fresh(options);
        limit(progress, options.word(0), options);
        Path state = stateFile(options);
        if (Files.isRegularFile(state)) {
            // It may hold the only record of a night's failures.
            Files.copy(state, Path.of(state + ".old"), StandardCopyOption.REPLACE_EXISTING);
        }
        return run(progress, state, options);
    }

    private boolean resume(Options options) throws IOException, InterruptedException {
        options.allow(2, Set.of("--seeds", "--threads", "--hang", "--state"));
        Progress progress = Progress.load(stateFile(options), simulators);
        limit(progress, options.word(1), options);
        return run(progress, stateFile(options), options);
    }

    private boolean gate(Options options) throws IOException, InterruptedException {
        options.allow(1, Set.of("--only", "--first", "--threads", "--hang"));
        Progress progress = fresh(options);
        progress.tallies.forEach(tally -> tally.limitTo(tally.simulator.gateSeeds()));
        return run(progress, top.resolve("target/campaign-gate.state"), options);
    }

    private boolean failed(Options options) throws IOException, InterruptedException {
        options.allow(1, Set.of("--only", "--threads", "--hang"));
        Progress progress =
                new Progress(chosen(options).stream().map(each -> new Tally(each, 0)).toList());
        progress.tallies.forEach(tally -> tally.limitTo(0));
        addListed(top.resolve(FAILED_SEEDS), simulators, progress);
        return run(progress, top.resolve("target/campaign-failed.state"), options);
    }

    /** Adds the seeds of a file whose lines have a simulator's name, a seed and a remark. */
    static void addListed(Path file, List<Simulator> known, Progress progress) throws IOException {
        for (String line : Files.readAllLines(file)) {
            if (line.isBlank() || line.startsWith("#")) {
                continue;
            }
            String[] fields = line.strip().split("\\s+");
            try {
                Simulator simulator = Options.simulator(fields[0], known);
                long seed = Options.number("the seed", fields.length > 1 ? fields[1] : "");
                progress.tallies.stream()
                        .filter(tally -> tally.simulator.equals(simulator))
                        .forEach(tally -> tally.add(seed));
            } catch (IllegalArgumentException e) {
                throw new IllegalArgumentException(file + ": " + line + ": " + e.getMessage(), e);
            }
        }
    }

    private Progress fresh(Options options) {
        long first =
                options.text("--first")
                        .map(text -> Options.number("--first", text))
                        .orElseGet(() -> RandomGenerator.getDefault().nextLong(RANDOM_FIRST_MAX));
        out.println("The first new seed is " + first + ".");
        return new Progress(chosen(options).stream().map(each -> new Tally(each, first)).toList());
    }

    private List<Simulator> chosen(Options options) {
        return options.text("--only")
                .map(names -> Options.named(names, simulators))
                .orElse(simulators);
    }

    /** A new limit of either kind replaces both old ones. */
    private static void limit(Progress progress, Optional<String> time, Options options) {
        Optional<Long> seeds = options.positive("--seeds");
        if (time.isPresent() || seeds.isPresent()) {
            progress.nanosMax =
                    time.map(Options::time).map(Duration::toNanos).orElse(Long.MAX_VALUE);
            progress.tallies.forEach(tally -> tally.limitTo(seeds.orElse(Long.MAX_VALUE)));
        }
    }

    private Path stateFile(Options options) {
        return top.resolve(options.text("--state").orElse("target/campaign.state"));
    }

    private boolean run(Progress progress, Path state, Options options)
            throws IOException, InterruptedException {
        long cores = Runtime.getRuntime().availableProcessors();
        int threads = (int) Math.min(THREADS_MAX, options.positive("--threads").orElse(cores));
        Duration hang = Options.time(options.text("--hang").orElse("3m"));
        Files.createDirectories(state.toAbsolutePath().resolveSibling(""));
        Campaign campaign = new Campaign(progress, state, threads, hang, out::println);
        onStart.accept(campaign);
        boolean hasPassed = campaign.run();
        ProcessHandle.current()
                .info()
                .totalCpuDuration()
                .ifPresent(cpu ->
                        out.printf(
                                "With its compilers and the collector, this process used %d CPU seconds.%n",
                                cpu.toSeconds()));
        return hasPassed;
    }
}
