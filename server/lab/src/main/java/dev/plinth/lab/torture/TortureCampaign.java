package dev.plinth.lab.torture;

import dev.plinth.lab.torture.availability.Availability;
import dev.plinth.lab.torture.availability.Outages;
import dev.plinth.lab.torture.cluster.MemberProgram;
import dev.plinth.lab.torture.cluster.ProcessReaper;
import dev.plinth.lab.torture.faults.Fault;
import dev.plinth.lab.torture.history.Operation.Outcome;
import dev.plinth.tools.cluster.Folders;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * The main loop of {@code plinth torture}. It runs one round after another until the time is up or
 * a member breaks one of etcd's promises, such as that no acknowledged write is lost.
 */
final class TortureCampaign {
    private static final Duration ROUND_MAX = Duration.ofSeconds(60);
    private static final Duration ROUND_MIN = Duration.ofSeconds(5);

    /** Time that a round needs besides its traffic, for the cluster to start and to settle. */
    private static final Duration OVERHEAD = Duration.ofSeconds(12);

    /** A round with fewer revisions gets a warning, because it has tested little. */
    private static final long REVISIONS_MIN = 100;

    private static final long FREE_BYTES_MIN = 2L << 30;

    private final Settings settings;
    private final ShutdownCleanup cleanup;
    private final Availability availability = new Availability();
    private long calls;
    private long callsWithoutResponse;
    private long faultCount;
    private int finishedRounds;
    private int roundsWithViolations;

    /**
     * The settings from the command line.
     *
     * @param firstRound 1, or the number of a round to repeat
     * @param rounds how many to run, however long that takes; 0 to run until the time is up
     * @param roundTime how long clients make calls in each round; zero to divide the duration
     * @param foreignPrograms other programs, such as etcd, that run some of the members; may be
     *     empty
     * @param keepGoing whether to continue after a broken promise
     * @param choicesOnCommandLine the flags that led to {@code choices}, each with a leading space.
     *     They are appended to the printed command that repeats a round
     */
    record Settings(
            long seed,
            int firstRound,
            int rounds,
            Duration duration,
            Duration roundTime,
            RoundPlan.Choices choices,
            TortureRound.Features features,
            MemberProgram program,
            List<MemberProgram> foreignPrograms,
            Path folder,
            boolean keepGoing,
            String choicesOnCommandLine) {
        /** Returns these settings without one kind of fault. */
        Settings without(Fault.Kind kind) {
            Set<Fault.Kind> others = EnumSet.copyOf(choices.faults());
            others.remove(kind);
            return new Settings(
                    seed,
                    firstRound,
                    rounds,
                    duration,
                    roundTime,
                    new RoundPlan.Choices(
                            choices.voterCounts(),
                            choices.replicas(),
                            choices.trafficKinds(),
                            others,
                            choices.isSecure()),
                    features,
                    program,
                    foreignPrograms,
                    folder,
                    keepGoing,
                    choicesOnCommandLine);
        }
    }

    TortureCampaign(Settings settings, ShutdownCleanup cleanup) {
        this.settings = settings;
        this.cleanup = cleanup;
    }

    /**
     * Runs the rounds.
     *
     * @return whether all promises were kept
     * @throws IOException if a round could not be run
     */
    boolean run(ProcessReaper reaper) throws IOException, InterruptedException {
        long end = System.nanoTime() + settings.duration().toNanos();
        int number = settings.firstRound();
        do {
            requireFreeDiskSpace();
            Duration length = roundLength(end - System.nanoTime());
            TortureRound.Result result = runRound(number, length, reaper);
            addToTotals(result);
            reportAndCleanUp(result, length);
            if (result.violations().count() > 0) {
                roundsWithViolations++;
                if (!settings.keepGoing()) {
                    break;
                }
            }
            number++;
        } while (settings.rounds() > 0
                ? finishedRounds < settings.rounds()
                : end - System.nanoTime() > OVERHEAD.plus(ROUND_MIN).toNanos());
        say(availability.summary());
        availability.table().forEach(this::say);
        say(
                String.format(
                        Locale.ROOT,
                        "%d rounds, %,d calls (%,d without an answer), %d faults: %s",
                        finishedRounds,
                        calls,
                        callsWithoutResponse,
                        faultCount,
                        roundsWithViolations == 0
                                ? "no promise was broken"
                                : String.format(
                                        Locale.ROOT,
                                        "promises were broken in %d rounds",
                                        roundsWithViolations)));
        return roundsWithViolations == 0;
    }

    /**
     * Returns how long clients make calls in the next round. Unless the user has set that time or
     * the number of rounds, it divides the time that is left, so that every kind of traffic gets a
     * round.
     */
    private Duration roundLength(long nanosLeft) {
        if (settings.roundTime().isPositive()) {
            return settings.roundTime();
        }
        if (settings.rounds() > 0) {
            return ROUND_MAX;
        }
        int kindsLeft = Math.max(1, settings.choices().trafficKinds().size() - finishedRounds);
        Duration length =
                Duration.ofNanos(nanosLeft / kindsLeft)
                        .minus(OVERHEAD)
                        .truncatedTo(ChronoUnit.SECONDS);
        return length.compareTo(ROUND_MIN) < 0
                ? ROUND_MIN
                : length.compareTo(ROUND_MAX) > 0 ? ROUND_MAX : length;
    }

    private TortureRound.Result runRound(int number, Duration length, ProcessReaper reaper)
            throws IOException, InterruptedException {
        RoundPlan plan =
                RoundPlan.draw(
                        settings.seed(),
                        number,
                        settings.choices(),
                        length,
                        /* hasForeignMembers= */ !settings.foreignPrograms().isEmpty());
        List<MemberProgram> programs = new ArrayList<>();
        for (int i = 0; i < plan.members(); i++) {
            programs.add(
                    plan.foreignMembers().contains(i)
                            ? settings.foreignPrograms()
                                    .get(number % settings.foreignPrograms().size())
                            : settings.program());
        }
        say(
                String.format(
                        Locale.ROOT,
                        "round %d: %s, %d members%s%s, %d s; %s",
                        number,
                        plan.trafficKind().cliName(),
                        plan.members(),
                        plan.replicas() == 0
                                ? ""
                                : " (the last " + plan.replicas() + " without a vote)",
                        plan.foreignMembers().isEmpty()
                                ? ""
                                : " " + programs.stream().map(MemberProgram::name).toList(),
                        length.toSeconds(),
                        plan.limits()));
        // Delete what an earlier run with the same seed left behind.
        Folders.delete(folder(number));
        cleanup.deleteOnShutdown(folder(number));
        try {
            return new TortureRound(
                            plan, settings.features(), folder(number), length, reaper, this::say)
                    .run(programs);
        } finally {
            cleanup.blockIfShuttingDown();
            cleanup.deleteOnShutdown(null);
        }
    }

    private Path folder(int number) {
        return settings.folder()
                .resolve(String.format(Locale.ROOT, "seed-%d-round-%d", settings.seed(), number));
    }

    private void requireFreeDiskSpace() throws IOException {
        long free = Files.getFileStore(settings.folder()).getUsableSpace();
        if (free < FREE_BYTES_MIN) {
            throw new IOException(
                    String.format(
                            Locale.ROOT,
                            "%s has %d MiB left; a round needs %d: free some, or choose another folder with --dir",
                            settings.folder(),
                            free >> 20,
                            FREE_BYTES_MIN >> 20));
        }
    }

    private void addToTotals(TortureRound.Result result) {
        finishedRounds++;
        calls += result.operations().size();
        callsWithoutResponse +=
                result.operations().stream().filter(each -> each.outcome() != Outcome.DONE).count();
        faultCount += result.disturbances().size();
        availability.add(result.probes(), result.connectivity());
    }

    /**
     * Prints a round's result. Without a violation, it deletes the round's folder. Otherwise it
     * writes an HTML report there.
     */
    private void reportAndCleanUp(TortureRound.Result result, Duration length) throws IOException {
        Outages.describe(result.probes(), result.connectivity())
                .forEach(line -> say("          " + line));
        say(
                "          "
                        + new Availability().add(result.probes(), result.connectivity()).summary());
        int violationCount = result.violations().count();
        say(
                String.format(
                        Locale.ROOT,
                        "          %,d calls, %,d revisions, %d faults%s: %s",
                        result.operations().size(),
                        result.revisions(),
                        result.disturbances().size(),
                        result.lateWrites() == 0
                                ? ""
                                : String.format(
                                        Locale.ROOT,
                                        ", %d writes done after their timeout (by %.1f s at most)",
                                        result.lateWrites(),
                                        result.lateWriteNanosMax() / 1e9),
                        violationCount == 0 ? "good" : violationCount + " VIOLATIONS"));
        if (violationCount == 0) {
            if (result.revisions() < REVISIONS_MIN) {
                say("          so few writes show little; is this machine overloaded?");
            }
            Folders.delete(folder(result.plan().number()));
            return;
        }
        result.violations().kept().stream().limit(3).forEach(each -> say(each.toString()));
        Path folder = folder(result.plan().number());
        Path page = folder.resolve("report.html");
        List<String> members =
                IntStream.rangeClosed(1, result.plan().members())
                        .mapToObj(number -> "m" + number)
                        .toList();
        String command = repeatCommand(result.plan(), length);
        Files.writeString(page, new FailurePage(result, command, members).html());
        say("see %s for a timeline; data and logs are in the same folder".formatted(page));
        say("the same faults again: " + command);
    }

    /**
     * The command that runs only this round again. It rounds the length up, because a shorter round
     * would lack the last faults.
     */
    private String repeatCommand(RoundPlan plan, Duration length) {
        return String.format(
                        Locale.ROOT,
                        "plinth torture --seed %d --round %d --round-time %ds --duration %<ds",
                        settings.seed(),
                        plan.number(),
                        Math.ceilDiv(length.toMillis(), 1000))
                + settings.choicesOnCommandLine();
    }

    private void say(String line) {
        cleanup.printUnlessShuttingDown(line);
    }
}
