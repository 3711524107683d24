package dev.plinth.tools.restore;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.cli.Console;
import dev.plinth.server.boot.EmbeddedMember;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.tools.diagnostics.Ctl;
import dev.plinth.tools.util.UtilTool;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Members in this process, on 127.0.0.1 and the next addresses, and the tools for them. */
final class Site implements AutoCloseable {
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    private final Path folder;
    private final int count;
    private final int clientPort = LoopbackPorts.free();
    private final int peerPort = LoopbackPorts.free();
    private final Map<String, Integer> ports = new HashMap<>();
    private final Map<Integer, EmbeddedMember> running = new TreeMap<>();

    /** Whether each member has a {@code --wal-dir}. */
    boolean hasWalDirs;

    /** Where the backup is. */
    String url;

    /** The key of an encrypted backup. */
    @Nullable Path keyFile;

    /** The members have the numbers from 1 to {@code count}. */
    Site(Path folder, int count) {
        this.folder = folder;
        this.count = count;
        this.url = "file://" + folder.resolve("backups");
    }

    String url() {
        return url;
    }

    Path data(int member) {
        return folder.resolve("m" + member);
    }

    Path walDir(int member) {
        return folder.resolve("m" + member + "-wal");
    }

    String peerUrl(int member) {
        return "http://127.0.0." + member + ":" + peerPort;
    }

    /** The flags that a member and its restore share. */
    String identity(int member) {
        String all =
                IntStream.rangeClosed(1, count)
                        .mapToObj(each -> "m" + each + "=" + peerUrl(each))
                        .collect(Collectors.joining(","));
        return "--name=m%s --data-dir=%s --initial-advertise-peer-urls=%s --initial-cluster=%s"
                        .formatted(member, data(member), peerUrl(member), all)
                + (hasWalDirs ? " --wal-dir=" + walDir(member) : "");
    }

    /** Starts a member without waiting for it. */
    void start(int member, String... more) throws StartException {
        String client = "http://127.0.0." + member + ":" + clientPort;
        List<String> flags = new ArrayList<>(List.of(identity(member).split(" ", -1)));
        flags.addAll(
                List.of(
                        "--listen-client-urls=" + client,
                        "--advertise-client-urls=" + client,
                        "--listen-peer-urls=" + peerUrl(member),
                        "--backup-url=" + url(),
                        "--bcrypt-cost=4"));
        if (keyFile != null) {
            flags.add("--backup-key-file=" + keyFile);
        }
        flags.addAll(List.of(more));
        LogSink sink =
                new LogSink(
                        InstantSource.system(),
                        ZoneOffset.UTC,
                        new LogSink.Settings(
                                LogLevel.WARN, LogSink.Format.JSON, List.of(System.err)));
        running.put(member, EmbeddedMember.start(flags, sink, () -> {}));
    }

    void startAll() throws StartException, InterruptedException {
        for (int member = 1; member <= count; member++) {
            start(member);
        }
        awaitServing();
    }

    void awaitServing() throws StartException, InterruptedException {
        for (EmbeddedMember member : running.values()) {
            member.awaitServing(Duration.ofMinutes(2));
        }
    }

    void stop(int member) {
        Objects.requireNonNull(running.remove(member)).close();
    }

    /** Stops all members, and moves their directories to those with the given suffix. */
    void lose(String suffix) throws IOException {
        close();
        for (int member = 1; member <= count; member++) {
            for (Path each : List.of(data(member), walDir(member))) {
                if (Files.exists(each)) {
                    Files.move(each, Path.of(each + suffix));
                }
            }
        }
    }

    int port(String keyspace) {
        return ports.computeIfAbsent(keyspace, _ -> LoopbackPorts.free());
    }

    /** Creates keyspaces whose key "name" has their name. */
    void create(String... names) {
        for (String name : names) {
            ok(ctl("keyspace create " + name + " --quota 64MiB --port " + port(name)));
            ok(tenant(name, "put name " + name));
        }
    }

    /** Waits until the backup has all writes of these stores. */
    void backUp(String... stores) {
        for (String store : stores) {
            ok(ctl("backup now --keyspace " + store));
        }
    }

    /** The only folder of a keyspace in a data directory. */
    static Path replica(Path data, String keyspace) throws IOException {
        try (Stream<Path> folders = Files.list(data.resolve("keyspaces"))) {
            List<Path> found =
                    folders.filter(each ->
                                    each.getFileName()
                                            .toString()
                                            .matches(keyspace + "\\.[0-9a-f]+"))
                            .toList();
            assertThat(found).hasSize(1);
            return found.getFirst();
        }
    }

    /** Runs {@code plinth ctl} against the first member that runs. */
    Ctl ctl(String words) {
        return at(first(), clientPort, words);
    }

    Ctl tenant(String keyspace, String words) {
        return at(first(), port(keyspace), words);
    }

    /** The value of a key on the first member, once that serves the keyspace. */
    String value(String keyspace, String key) {
        return value(first(), keyspace, key);
    }

    String value(int member, String keyspace, String key) {
        int port = keyspace.equals("main") ? clientPort : port(keyspace);
        return eventually(() -> at(member, port, "get --print-value-only " + key)).strip();
    }

    private int first() {
        return running.keySet().iterator().next();
    }

    private static Ctl at(int member, int port, String words) {
        return Ctl.run(
                List.of(
                        "--endpoints=127.0.0." + member + ":" + port,
                        "--command-timeout=30s",
                        "--dial-timeout=30s"),
                words.split(" ", -1));
    }

    /** Runs {@code plinth util}. */
    Ctl util(String words) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        Console console = Console.of(InputStream.nullInputStream(), out, err);
        int code =
                UtilTool.run(
                        new LinuxDisk(),
                        new SystemClock(),
                        folder,
                        console,
                        List.of(words.split(" +", -1)));
        return new Ctl(code, out.toString(UTF_8), err.toString(UTF_8));
    }

    Ctl restore(int member, String flags) {
        return util(
                ("backup restore --from " + url() + " " + identity(member) + " " + flags).strip());
    }

    /** All output of a command that must succeed. */
    static String ok(Ctl run) {
        assertThat(run.code()).as(run.toString()).isZero();
        return run.out() + run.err();
    }

    /** All output of a command that must exit with 1. */
    static String failing(Ctl run) {
        assertThat(run.code()).as(run.toString()).isOne();
        return run.out() + run.err();
    }

    /** Repeats a command until it succeeds, and returns its standard output. */
    static String eventually(Supplier<Ctl> command) {
        for (Ctl run = command.get(); ; run = command.get()) {
            if (run.code() == 0) {
                return run.out();
            }
            assertThat(Thread.currentThread().isInterrupted()).as("out of time: %s", run).isFalse();
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    /** The first group of the first match. */
    static String found(String pattern, String text) {
        Matcher match = Pattern.compile(pattern).matcher(text);
        assertThat(match.find()).as("%s in %s", pattern, text).isTrue();
        return match.group(1);
    }

    void stopAll() {
        List.copyOf(running.keySet()).forEach(this::stop);
    }

    @Override
    public void close() {
        stopAll();
    }
}
