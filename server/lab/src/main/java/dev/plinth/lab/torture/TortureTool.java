package dev.plinth.lab.torture;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandLine;
import dev.plinth.cli.Console;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.RawProcessInput;
import dev.plinth.cli.ToolFailure;
import dev.plinth.lab.torture.cluster.FreezableDisk;
import dev.plinth.lab.torture.cluster.MemberProgram;
import dev.plinth.lab.torture.cluster.ProcessReaper;
import dev.plinth.lab.torture.cluster.SmallDisk;
import dev.plinth.lab.torture.cluster.TortureMember;
import dev.plinth.lab.torture.faults.Fault;
import dev.plinth.lab.torture.traffic.TrafficKind;
import dev.plinth.server.files.AbsolutePath;
import dev.plinth.tools.cluster.Folders;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The main class of {@code plinth torture}, which injects faults into local clusters and checks
 * what their clients saw. It reads the flags, leaves out the faults that this machine cannot
 * inject, and runs a {@link TortureCampaign}. The launcher passes its own path in PLINTH_LAUNCHER.
 */
public final class TortureTool {
    /** Exit code if a member broke one of etcd's promises, such as that no write is lost. */
    private static final int EXIT_PROMISE_BROKEN = 2;

    private static final int COUNT_MAX = 1_000_000;

    private final Console console;
    private final Map<String, String> environment;

    private TortureTool(Console console, Map<String, String> environment) {
        this.console = console;
        this.environment = environment;
    }

    /** Runs the command and ends the process. */
    public static void main(String[] words) {
        TortureTool tool = new TortureTool(Console.ofProcess(), System.getenv());
        Runtime.getRuntime().halt(tool.run(RawProcessInput.arguments(words)));
    }

    private int run(List<String> words) {
        return new CommandLine(command(), console, /* repeatsErrors= */ false).execute(words);
    }

    private Command command() {
        return new Command(
                        "torture",
                        "Run clusters on this machine, inject faults, and check what clients saw")
                .flags(
                        Flag.duration("duration", "5m", "Time for everything, over all rounds"),
                        Flag.unsigned(
                                "seed",
                                0,
                                "Choose the same faults as an earlier run; 0 is a new seed"),
                        Flag.number("round", 1, "Begin with this round of the seed"),
                        Flag.number(
                                "rounds",
                                0,
                                "Run this many rounds of --round-time, or of a minute, and ignore --duration"),
                        Flag.duration(
                                "round-time",
                                "0s",
                                "How long clients make calls in each round; 0 divides --duration"),
                        Flag.texts("members", "3,1,5", "Sizes of the clusters"),
                        Flag.number(
                                "replicas",
                                0,
                                "Replicas that each cluster has besides its --members"),
                        Flag.number(
                                "keyspaces",
                                0,
                                "Keyspaces that get traffic too, while others come and go; adds the fault damage"),
                        Flag.texts("traffic", joinNames(TrafficKind.values()), "Kinds of traffic"),
                        Flag.number(
                                "rate",
                                0,
                                "Most steps of traffic per second and store, each of one or a few calls; 0 is no limit"),
                        Flag.texts("faults", joinNames(Fault.Kind.values()), "Kinds of faults"),
                        Flag.text(
                                "program",
                                "",
                                "Command that starts a member, before etcd's flags; default is this plinth's server"),
                        Flag.texts(
                                "peer",
                                "",
                                "NAME=COMMAND of another program that some members of each cluster run, such as etcd=/usr/bin/etcd"),
                        Flag.duration(
                                "max-delay",
                                "30ms",
                                "Longest of the changing delays between two members; 0 makes links and disks even"),
                        Flag.text("dir", "plinth-torture", "Folder for data, logs and reports"),
                        Flag.bool(
                                "tls",
                                "Use TLS with client certificates, for clients and between members"),
                        Flag.bool(
                                "autopilot",
                                "Start members with --autopilot and a small quota, and add the fault flood"),
                        Flag.bool(
                                "backup",
                                "Start members with --backup-url, restore to random revisions, and add the fault backup-outage"),
                        Flag.bool("keep-going", "Go on with the next round after a violation"))
                .does(this::torture);
    }

    private static String joinNames(TrafficKind[] trafficKinds) {
        return String.join(",", Arrays.stream(trafficKinds).map(TrafficKind::cliName).toList());
    }

    private static String joinNames(Fault.Kind[] kinds) {
        return String.join(",", Arrays.stream(kinds).map(Fault.Kind::cliName).toList());
    }

    private void torture(ParsedFlags flags) throws ToolFailure {
        TortureCampaign.Settings settings = settings(flags);
        console.println("seed " + settings.seed());
        boolean keptAllPromises;
        try (ProcessReaper reaper = new ProcessReaper()) {
            settings = withoutUnsupported(settings);
            keptAllPromises =
                    new TortureCampaign(settings, new ShutdownCleanup(reaper, console)).run(reaper);
        } catch (IOException e) {
            throw ToolFailure.of(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw ToolFailure.error("interrupted");
        }
        if (!keptAllPromises) {
            throw ToolFailure.silent(EXIT_PROMISE_BROKEN);
        }
    }

    private TortureCampaign.Settings settings(ParsedFlags flags) throws ToolFailure {
        long seed = flags.number("seed");
        Path folder = AbsolutePath.of(Path.of(flags.text("dir")));
        try {
            Files.createDirectories(folder);
        } catch (IOException e) {
            throw ToolFailure.error("cannot make " + folder + ": " + e.getMessage());
        }
        MemberProgram program = program(flags);
        List<MemberProgram> otherPrograms = otherPrograms(flags);
        return new TortureCampaign.Settings(
                seed != 0 ? seed : new SecureRandom().nextInt(1, Integer.MAX_VALUE),
                Math.toIntExact(flags.number("round")),
                count(flags, "rounds"),
                Duration.ofNanos(flags.nanos("duration")),
                Duration.ofNanos(flags.nanos("round-time")),
                new RoundPlan.Choices(
                        clusterSizes(flags),
                        replicaCount(flags, program, otherPrograms),
                        trafficKinds(flags),
                        faultKinds(flags),
                        flags.isOn("tls")),
                features(flags, program, folder),
                program,
                otherPrograms,
                folder,
                flags.isOn("keep-going"),
                flagsToRepeatRound(flags));
    }

    private TortureRound.Features features(ParsedFlags flags, MemberProgram program, Path folder)
            throws ToolFailure {
        if (flags.isOn("autopilot") && !program.hasFlag("--autopilot")) {
            throw ToolFailure.error("--autopilot: the members' program does not have this flag");
        }
        boolean hasBackup = flags.isOn("backup");
        if (hasBackup && (!program.hasFlag("--backup-url") || !flags.texts("peer").isEmpty())) {
            throw ToolFailure.error(
                    "--backup needs members that all have --backup-url, and so excludes --peer");
        }
        Duration delayMax = Duration.ofNanos(flags.nanos("max-delay"));
        if (delayMax.isNegative()) {
            throw ToolFailure.error("--max-delay must not be negative");
        }
        return new TortureRound.Features(
                flags.isOn("autopilot"),
                hasBackup ? launcher() : null,
                keyspaces(flags),
                delayMax,
                delayMax.isPositive() && canThrottleDisks(folder),
                count(flags, "rate"));
    }

    private static int count(ParsedFlags flags, String name) throws ToolFailure {
        long count = flags.number(name);
        if (count < 0 || count > COUNT_MAX) {
            throw ToolFailure.error("--" + name + " takes a number from 0 to " + COUNT_MAX);
        }
        return (int) count;
    }

    private TortureRound.@Nullable KeyspaceSettings keyspaces(ParsedFlags flags)
            throws ToolFailure {
        long count = flags.number("keyspaces");
        if (count < 0 || count > 9) {
            throw ToolFailure.error("--keyspaces takes a number from 0 to 9");
        }
        if (count > 0 && !flags.texts("peer").isEmpty()) {
            throw ToolFailure.error(
                    "--keyspaces needs members that all have them, and so excludes --peer");
        }
        return count == 0
                ? null
                : new TortureRound.KeyspaceSettings((int) count, trafficKinds(flags), launcher());
    }

    private boolean canThrottleDisks(Path folder) {
        try {
            TortureMember.newDiskLimit(folder).close();
            return true;
        } catch (IOException e) {
            console.println("disks keep their full speed: " + e.getMessage());
            return false;
        }
    }

    /**
     * Returns the settings without the faults that cannot be injected, because this machine cannot
     * provide a disk that fills up or hangs, or because the members' program has no {@code
     * --take-over}.
     */
    private TortureCampaign.Settings withoutUnsupported(TortureCampaign.Settings settings)
            throws IOException {
        TortureCampaign.Settings supported = settings;
        for (Fault.Kind kind :
                List.of(Fault.Kind.FULL_DISK, Fault.Kind.HUNG_DISK, Fault.Kind.STUTTERING_DISK)) {
            if (settings.choices().faults().contains(kind)
                    && !canProvideDisk(kind, settings.folder())) {
                supported = supported.without(kind);
            }
        }
        for (Fault.Kind kind : settings.choices().faults()) {
            if (kind.takesOver() && !settings.program().hasFlag("--take-over")) {
                console.println(
                        "skipping " + kind.cliName() + " because the program has no --take-over");
                supported = supported.without(kind);
            }
        }
        return supported;
    }

    /**
     * Tries to create the disk that a fault needs. If that fails, it prints why the fault is
     * skipped.
     */
    private boolean canProvideDisk(Fault.Kind kind, Path folder) throws IOException {
        boolean needsSmallDisk = kind == Fault.Kind.FULL_DISK;
        Path trial = Files.createTempDirectory(folder, "trial-");
        try {
            if (needsSmallDisk) {
                new SmallDisk(trial.resolve("disk"), /* keyspaces= */ 0).close();
            } else {
                new FreezableDisk(trial.resolve("disk")).close();
            }
            return true;
        } catch (IOException e) {
            console.println(
                    "skipping %s because this machine cannot provide %s: %s"
                            .formatted(
                                    kind.cliName(),
                                    needsSmallDisk ? "a small disk" : "a disk that hangs",
                                    e.getMessage()));
            return false;
        } finally {
            Folders.delete(trial);
        }
    }

    /** Formats the flags that a command needs, besides the seed, to repeat a round of this run. */
    private static String flagsToRepeatRound(ParsedFlags flags) {
        StringBuilder text = new StringBuilder();
        for (String name : List.of("members", "traffic", "faults", "program", "peer")) {
            if (flags.isGiven(name)) {
                String value = String.join(",", flags.texts(name));
                text.append(" --").append(name).append(' ');
                text.append(value.contains(" ") ? "'" + value + "'" : value);
            }
        }
        for (String name : List.of("replicas", "keyspaces", "rate")) {
            text.append(flags.isGiven(name) ? " --" + name + " " + flags.number(name) : "");
        }
        if (flags.isGiven("max-delay")) {
            text.append(" --max-delay ").append(flags.nanos("max-delay") / 1000).append("us");
        }
        for (String name : List.of("tls", "autopilot", "backup")) {
            text.append(flags.isOn(name) ? " --" + name : "");
        }
        return text.toString();
    }

    private static List<Integer> clusterSizes(ParsedFlags flags) throws ToolFailure {
        List<Integer> members = new ArrayList<>();
        for (String word : flags.texts("members")) {
            if (!word.matches("[1-9]")) {
                throw ToolFailure.error("--members: \"" + word + "\" is not a number from 1 to 9");
            }
            members.add(Integer.parseInt(word));
        }
        return members;
    }

    private static int replicaCount(
            ParsedFlags flags, MemberProgram program, List<MemberProgram> otherPrograms)
            throws ToolFailure {
        long replicas = flags.number("replicas");
        if (replicas < 0 || replicas > 9) {
            throw ToolFailure.error("--replicas takes a number from 0 to 9");
        }
        if (replicas > 0 && !program.hasFlag("--replica")) {
            throw ToolFailure.error("--replicas: the members' program does not have --replica");
        }
        for (MemberProgram other : otherPrograms) {
            if (replicas > 1 && !other.hasFlag("--max-learners")) {
                throw ToolFailure.error("--replicas: " + other.name() + " allows only one learner");
            }
        }
        return (int) replicas;
    }

    private static List<TrafficKind> trafficKinds(ParsedFlags flags) throws ToolFailure {
        List<TrafficKind> trafficKinds = new ArrayList<>();
        for (String word : flags.texts("traffic")) {
            trafficKinds.add(
                    Arrays.stream(TrafficKind.values())
                            .filter(trafficKind -> trafficKind.cliName().equals(word))
                            .findFirst()
                            .orElseThrow(() ->
                                    unknownValueError(
                                            "traffic", word, joinNames(TrafficKind.values()))));
        }
        return trafficKinds;
    }

    private static Set<Fault.Kind> faultKinds(ParsedFlags flags) throws ToolFailure {
        Set<Fault.Kind> kinds = EnumSet.noneOf(Fault.Kind.class);
        for (String word : flags.texts("faults")) {
            if (word.equals("none")) {
                continue;
            }
            kinds.add(
                    Arrays.stream(Fault.Kind.values())
                            .filter(kind -> kind.cliName().equals(word))
                            .findFirst()
                            .orElseThrow(() ->
                                    unknownValueError(
                                            "faults", word, joinNames(Fault.Kind.values()))));
        }
        removeFaultUnlessOn("autopilot", flags.isOn("autopilot"), Fault.Kind.FLOOD, kinds, flags);
        removeFaultUnlessOn("backup", flags.isOn("backup"), Fault.Kind.BACKUP_OUTAGE, kinds, flags);
        removeFaultUnlessOn(
                "keyspaces", flags.number("keyspaces") > 0, Fault.Kind.DAMAGE, kinds, flags);
        return kinds;
    }

    /**
     * Removes {@code kind} from {@code kinds} if the flag that it needs is off. Throws if the user
     * has asked for that kind with {@code --faults}.
     */
    private static void removeFaultUnlessOn(
            String flag, boolean isOn, Fault.Kind kind, Set<Fault.Kind> kinds, ParsedFlags flags)
            throws ToolFailure {
        if (!isOn && kinds.remove(kind) && flags.isGiven("faults")) {
            throw ToolFailure.error("--faults: %s needs --%s".formatted(kind.cliName(), flag));
        }
    }

    private static ToolFailure unknownValueError(String flag, String word, String known) {
        return ToolFailure.error(
                "--%s: unknown value \"%s\"; expected one of %s".formatted(flag, word, known));
    }

    private MemberProgram program(ParsedFlags flags) throws ToolFailure {
        String command = flags.text("program");
        if (!command.isEmpty()) {
            return probe("program", MemberProgram.splitCommand(command));
        }
        return probe("plinth", List.of(launcher(), "server"));
    }

    private String launcher() throws ToolFailure {
        String launcher = environment.get("PLINTH_LAUNCHER");
        if (launcher == null) {
            throw ToolFailure.error(
                    "start this command with the launcher, plinth, or use --program");
        }
        return launcher;
    }

    /** Returns the other programs, such as etcd, that {@code --peer} names. */
    private static List<MemberProgram> otherPrograms(ParsedFlags flags) throws ToolFailure {
        List<MemberProgram> programs = new ArrayList<>();
        for (String word : flags.texts("peer")) {
            int equals = word.indexOf('=');
            if (equals <= 0 || equals == word.length() - 1) {
                throw ToolFailure.error("--peer takes NAME=COMMAND, not \"" + word + "\"");
            }
            String command = word.substring(equals + 1);
            programs.add(probe(word.substring(0, equals), MemberProgram.splitCommand(command)));
        }
        return programs;
    }

    /** Runs a program to learn its flags and its version. */
    private static MemberProgram probe(String name, List<String> command) throws ToolFailure {
        try {
            return MemberProgram.of(name, command);
        } catch (IOException e) {
            throw ToolFailure.of(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw ToolFailure.error("interrupted");
        }
    }
}
