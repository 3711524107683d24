package dev.plinth.server.boot;

import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.process.DefaultRoute;
import dev.plinth.server.boot.process.FlagWarnings;
import dev.plinth.server.boot.process.Lifecycle;
import dev.plinth.server.boot.process.LogSetup;
import dev.plinth.server.boot.process.ProcessExit;
import dev.plinth.server.boot.process.VersionReport;
import dev.plinth.server.boot.takeover.HandOver;
import dev.plinth.server.boot.takeover.InheritedState;
import dev.plinth.server.boot.takeover.ServingState;
import dev.plinth.server.boot.takeover.TakeOver;
import dev.plinth.server.boot.warmup.WarmUp;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.config.AdvertisedHost;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.config.ConfigException;
import dev.plinth.server.config.ConfigFile;
import dev.plinth.server.config.ConfigRules;
import dev.plinth.server.config.Environment;
import dev.plinth.server.config.FlagException;
import dev.plinth.server.config.FlagHelp;
import dev.plinth.server.config.FlagParser;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.FlagValues;
import dev.plinth.server.config.PathEncoding;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogSink;
import dev.plinth.server.observability.SinkLoggerFinder;
import dev.plinth.server.threads.CpuLimit;
import dev.plinth.server.threads.ThreadScheduling;
import dev.plinth.server.tls.HandshakeCounts;
import dev.plinth.server.tls.ListenerSecurity;
import dev.plinth.server.tls.ServerTls;
import dev.plinth.text.Secrets;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.IdlePriority;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Runs {@code plinth server}: reads the command line, starts the member and waits for its end.
 * Messages and exit codes are etcd's: 2 for an invalid command line, 1 for unusable settings or
 * files, and 128 plus the signal's number after a clean shutdown.
 */
final class ServerProcess {
    private static final int EXIT_USAGE = 2;
    private static final int EXIT_FAILED = 1;

    /** How long this process may warm up before it takes over the member from a running process. */
    private static final Duration WARM_UP_LIMIT = Duration.ofMinutes(3);

    private final Map<String, String> environment;
    private final LogSink sink = SinkLoggerFinder.processSink();
    private final Log log = new Log(sink, "");
    private final Clock clock = new SystemClock();
    private final Disk disk = new LinuxDisk();

    /** Whether {@code --check} is given, so that this process must not write to any file. */
    private boolean isCheck;

    private ServerProcess(Map<String, String> environment) {
        this.environment = environment;
    }

    /** Runs a member until it ends, and returns the exit code. */
    static int runMember(List<String> arguments) {
        ServerProcess process = new ServerProcess(System.getenv());
        int code = EXIT_FAILED;
        try {
            code = process.run(arguments);
        } catch (RuntimeException | Error e) {
            // The JVM would print an uncaught exception to standard error. By now, standard error
            // may go through a queue, which nobody would drain before the exit.
            process.log.error("bootstrap failed", e);
        }
        ProcessExit.beforeExit(process.log, code);
        return code;
    }

    private int run(List<String> arguments) {
        // Lower the priority of the JVM's optimizing compiler, without delaying the start.
        WarmUp.threadFactory()
                .newThread(() -> ThreadScheduling.lowerOptimizingCompiler(log))
                .start();
        FlagTable table = FlagTable.standard();
        FlagParser.Result parsed;
        try {
            parsed = new FlagParser(table).parse(arguments);
        } catch (FlagException e) {
            System.err.println(redactedMessage(e));
            System.err.print(FlagHelp.usage());
            return EXIT_USAGE;
        }
        if (parsed.isHelpAsked()) {
            System.err.print(FlagHelp.usage());
            System.out.print(FlagHelp.flags(table));
            return 0;
        }
        FlagValues values = parsed.values();
        if (values.asksForVersion()) {
            return VersionReport.printAsEtcd(System.out, CompatVersion.of(values));
        }
        isCheck = values.asksForCheck();
        ServerConfig config;
        Extensions extensions;
        try {
            if (!parsed.rest().isEmpty()) {
                // The first argument that is not a flag, without any secret in it.
                String stray =
                        Secrets.hideInArguments(arguments)
                                .get(arguments.size() - parsed.rest().size());
                throw new ConfigException("\"" + stray + "\" is not a valid flag");
            }
            config = readConfig(values);
            extensions = Extensions.load(config, environment, clock, log);
        } catch (ConfigException | IOException | RuntimeException e) {
            logRunning(arguments);
            log.warn("failed to verify flags", "error", redactedMessage(e));
            return EXIT_FAILED;
        }
        FlagWarnings.logAll(config, log);
        CpuLimit.ofProcess().warnIfTooLow(log);
        logRunning(arguments);
        if (isCheck) {
            return check(config, extensions);
        }
        WarmUp warmUp = WarmUp.of(config, ScratchMember::start, clock, log);
        return values.asksToTakeOver()
                ? takeOver(config, extensions, warmUp)
                : start(config, extensions, warmUp);
    }

    /** Runs {@code --check}. */
    private int check(ServerConfig config, Extensions extensions) {
        try (CheckedStart checked = CheckedStart.of(config, extensions, disk, clock, log)) {
            new StartChecks(checked, disk, clock, log).runAlone();
        } catch (StartException e) {
            log.error(
                    "check: the member would not start or not serve as intended",
                    "error",
                    redactedMessage(e));
            return EXIT_FAILED;
        }
        log.drain();
        System.out.println("the check has found nothing that would stop the member");
        return 0;
    }

    private int start(ServerConfig config, Extensions extensions, WarmUp warmUp) {
        warmUp.startFirstCalls();
        try {
            CheckedStart checked = CheckedStart.of(config, extensions, disk, clock, log);
            new ReadOnlyChecks(config, disk, log).checkDataOfOtherProgram();
            return serve(checked, warmUp, InheritedState.none(log), /* takeOver= */ null);
        } catch (StartException e) {
            return logFailedStart(e);
        }
    }

    private int takeOver(ServerConfig config, Extensions extensions, WarmUp warmUp) {
        CheckedStart checked;
        TakeOver takeOver;
        InheritedState inherited;
        try {
            checked = CheckedStart.of(config, extensions, disk, clock, log);
            StartChecks checks = new StartChecks(checked, disk, clock, log);
            takeOver = new TakeOver(config, checks, environment, clock, log);
            inherited = takeOver.run(hasEnded -> warmUpBesideOldProcess(warmUp, hasEnded));
        } catch (StartException e) {
            log.fatal("take-over: refused", "error", redactedMessage(e));
            return EXIT_FAILED;
        }
        if (takeOver.hasFoundProcess()) {
            if (config.cluster().forceNewCluster()) {
                log.warn(
                        "take-over: ignoring --force-new-cluster",
                        "remedy",
                        "remove the flag. To force a new cluster, stop the member and start it");
            }
            checked.dropOneTimeActions();
        }
        warmUp.startFirstCalls();
        return serve(checked, warmUp, inherited, takeOver);
    }

    /** No client waits for this process yet, so it leaves the cores to the one that serves. */
    private void warmUpBesideOldProcess(WarmUp warmUp, BooleanSupplier hasOldProcessEnded)
            throws IOException {
        if (!warmUp.runsBeforeTakeOver()) {
            // A flag or a limit has turned the warm-up off. The take-over should then be quick.
            DryRunStart.run(clock, log);
            return;
        }
        try (IdlePriority idle = IdlePriority.begin()) {
            log.info("take-over: warming up", "idle-priority", idle.isPermitted());
            // Lowering the compilers cannot be undone, and slows a member whose warm-up is cut
            // short. Idle priority makes it unnecessary.
            warmUp.runBesideOldProcess(
                    WARM_UP_LIMIT, /* lowersCompilers= */ !idle.isPermitted(), hasOldProcessEnded);
            if (!hasOldProcessEnded.getAsBoolean()) {
                DryRunStart.run(clock, log);
            }
        }
    }

    /**
     * Builds the configuration. If there is a configuration file, flags and environment variables
     * are ignored. Otherwise, a variable applies if its flag is not set.
     */
    private ServerConfig readConfig(FlagValues values) throws ConfigException, IOException {
        String file = values.configFile(environment);
        if (file.isEmpty()) {
            List<Environment.LogLine> notes = Environment.apply(environment, values);
            PathEncoding.check(values);
            ServerConfig config = finishConfigAndSetUpLog(values);
            notes.forEach(this::logNote);
            return config;
        }
        PathEncoding.check("config-file", file);
        ServerConfig config =
                finishConfigAndSetUpLog(ConfigFile.read(Path.of(file), values.table()));
        log.info(
                "loaded server configuration, other configuration command line flags and"
                        + " environment variables will be ignored if provided",
                "path",
                file);
        FlagWarnings.logReplacedByFile(values, log);
        return config;
    }

    /**
     * Checks the flags and sets up the log. If no URLs for other machines are given, advertises
     * this machine's address.
     */
    private ServerConfig finishConfigAndSetUpLog(FlagValues values)
            throws ConfigException, IOException {
        String host = AdvertisedHost.apply(values, DefaultRoute::address);
        ServerConfig config = ConfigRules.buildConfig(values);
        if (isCheck) {
            LogSetup.configureForCheck(sink, config.log());
        } else {
            LogSetup.configure(sink, config.log());
        }
        LogSetup.writeInBackground(sink);
        if (host != null) {
            log.info("detected default host for advertise", "host", host);
        }
        return config;
    }

    /**
     * Starts the member, and again whenever it stops in order to restart. Returns the exit code.
     *
     * @param firstInherited what the first start inherits from an old process, such as listening
     *     sockets
     * @param takeOver null unless this process takes over from an old one
     */
    private int serve(
            CheckedStart checked,
            WarmUp warmUp,
            InheritedState firstInherited,
            @Nullable TakeOver takeOver) {
        ServerConfig config = checked.config();
        if (config.identity().wasDataDirDefaulted()) {
            log.warn(
                    "'data-dir' was empty; using default",
                    "data-dir",
                    config.identity().dataDir().toString());
        }
        try {
            InheritedState inherited = firstInherited;
            while (true) {
                Lifecycle lifecycle =
                        new Lifecycle(
                                log,
                                environment.getOrDefault("NOTIFY_SOCKET", ""),
                                warmUp::beforeServing,
                                warmUp.warmUpState());
                lifecycle.installStartupSignalHook();

                var _ = lifecycle.running().thenAccept(warmUp::startFullWarmUp);
                // Build protobuf's descriptors in the background, before the first write needs
                // them.
                var _ = lifecycle.serving().thenRun(WarmUp::preloadProtobufDescriptors);
                // Lets a later process take over from this one.
                HandOver handOver = new HandOver(inherited.sockets(), lifecycle, clock, log);
                ListenerSecurity security = checked.listenerSecurity();
                BiConsumer<OpenedMember, SocketLoops> onStarted =
                        (member, loops) -> {
                            Supplier<ServingState> state =
                                    () ->
                                            servingState(
                                                    member,
                                                    lifecycle,
                                                    security,
                                                    checked.extensions());
                            handOver.memberStarted(member, loops, state);
                            if (takeOver != null) {
                                takeOver.memberStarted(state, lifecycle);
                            }
                        };
                StartContext context =
                        StartContext.ofServer(
                                inherited,
                                () -> takeOver != null && takeOver.canOldProcessReturn(),
                                onStarted,
                                handOver::filesClosed);
                RunningParts parts =
                        new CrashLoopGuard(checked, log)
                                .start(() ->
                                        new Bootstrap(checked, clock, log, lifecycle, context)
                                                .start());
                checked.dropOneTimeActions();
                // Set the threads' time slices, so that requests interrupt background work.
                WarmUp.threadFactory().newThread(() -> ThreadScheduling.setSlices(log)).start();
                int code = lifecycle.awaitEnd(parts);
                if (handOver.isComplete() || !lifecycle.isRestartRequested()) {
                    return code;
                }
                inherited = handOver.forNextStart();
                log.warn(
                        lifecycle.isRestartForRepair()
                                ? "starting again, to repair damaged files"
                                : "starting again");
            }
        } catch (StartException e) {
            return logFailedStart(e);
        } catch (RuntimeException | Error e) {
            log.error("bootstrap failed", e);
            log.fatal("discovery failed", "error", redactedMessage(e));
            return EXIT_FAILED;
        }
    }

    private static ServingState servingState(
            OpenedMember member,
            Lifecycle lifecycle,
            ListenerSecurity security,
            Extensions extensions) {
        boolean hasLeader = member.consensus().member().leaderId() != 0;
        // With --wait-for-warm-up, a member that could serve keeps its clients waiting.
        boolean awaitsWarmUp =
                member.context().config().warmUpWaitNanos() > 0
                        && !lifecycle.warmUpState().isWarm();
        ServerTls tls = security.client();
        return new ServingState(
                lifecycle.serving().state() == Future.State.SUCCESS || (hasLeader && awaitsWarmUp),
                hasLeader,
                tls == null ? HandshakeCounts.Snapshot.NONE : tls.handshakes(),
                extensions.storeStates());
    }

    private int logFailedStart(StartException failure) {
        // etcd logs these two messages for every failed start, even without discovery.
        log.error("bootstrap failed", "error", redactedMessage(failure));
        log.fatal("discovery failed", "error", redactedMessage(failure));
        return EXIT_FAILED;
    }

    /**
     * Returns the message without secrets. The message of a failed start often quotes the setting
     * that it refuses.
     */
    private static String redactedMessage(Throwable failure) {
        return Secrets.hideInText(String.valueOf(failure.getMessage()));
    }

    private void logRunning(List<String> arguments) {
        List<String> words = new ArrayList<>();
        words.add("etcd");
        words.addAll(Secrets.hideInArguments(arguments));
        log.info("Running: ", "args", words);
    }

    private void logNote(Environment.LogLine note) {
        Object[] fields = note.fields().toArray();
        if (note.isWarning()) {
            log.warn(note.message(), fields);
        } else {
            log.info(note.message(), fields);
        }
    }
}
