package dev.plinth.server.harness;

import dev.plinth.walio.peers.Launcher;
import dev.plinth.walio.peers.Peers;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/**
 * A running member on loopback, either Plinth or the real etcd. Watches the log to find out when
 * the member is ready.
 *
 * <p>Both can advertise the same URLs. Then their member and cluster IDs are the same, and their
 * outputs can be compared directly.
 */
public final class ServerProcess implements AutoCloseable {
    /** Generous, because campaigns run at the lowest priority. */
    private static final Duration START_LIMIT = Duration.ofMinutes(5);

    private static final Duration STOP_LIMIT = Duration.ofSeconds(30);
    public static final String READY = "ready to serve client requests";
    private static final String HOST = "http://127.0.0.1:";
    private static final String ADVERTISED_PEER = "http://127.0.0.1:23800";
    private static final String ADVERTISED_CLIENT = "http://127.0.0.1:23790";

    private final Process process;
    private final int clientPort;
    private @Nullable KeyspaceSwitch keyspace;

    /** Also guards {@link #logEnded}. Notified for each line. */
    private final List<String> log = new ArrayList<>();

    private boolean logEnded;
    private final CompletableFuture<Void> ready = new CompletableFuture<>();
    private final Thread logReader;

    private ServerProcess(Process process, int clientPort) {
        this.process = process;
        this.clientPort = clientPort;
        this.logReader = Thread.ofVirtual().start(this::readLog);
    }

    /** Starts the real etcd on {@code dataDir} and waits until it serves. */
    public static ServerProcess etcd(Path dataDir, String... flags) {
        return start(List.of(Peers.etcd().toString()), dataDir, flags).awaitReady();
    }

    /** Starts the real etcd on {@code dataDir} without waiting for it. */
    public static ServerProcess etcdStarting(Path dataDir, String... flags) {
        return start(List.of(Peers.etcd().toString()), dataDir, flags);
    }

    /** Starts {@code plinth server} on {@code dataDir} and waits until it serves. */
    public static ServerProcess plinth(Path dataDir, String... flags) {
        return start(List.of(Launcher.program().toString(), "server"), dataDir, flags).awaitReady();
    }

    /** Starts {@code plinth server} with extra environment variables, and waits until it serves. */
    public static ServerProcess plinthIn(
            Map<String, String> environment, Path dataDir, String... flags) {
        return start(List.of(Launcher.program().toString(), "server"), environment, dataDir, flags)
                .awaitReady();
    }

    /** Starts another program that has etcd's flags and log format, and waits until it serves. */
    public static ServerProcess program(Path program, Path dataDir, String... flags) {
        return start(List.of(program.toString()), dataDir, flags).awaitReady();
    }

    /** Starts {@code plinth server} on {@code dataDir} without waiting for it. */
    public static ServerProcess plinthStarting(Path dataDir, String... flags) {
        return plinthStartingBy(List.of(), dataDir, flags);
    }

    /** The same through a wrapper, which runs the command in its last arguments. */
    public static ServerProcess plinthStartingBy(
            List<String> runner, Path dataDir, String... flags) {
        List<String> program = new ArrayList<>(runner);
        program.addAll(List.of(Launcher.program().toString(), "server"));
        return start(program, dataDir, flags);
    }

    /** Starts the real etcd through a wrapper. */
    public static ServerProcess etcdStartingBy(List<String> runner, Path dataDir, String... flags) {
        List<String> program = new ArrayList<>(runner);
        program.add(Peers.etcd().toString());
        return start(program, dataDir, flags);
    }

    private static ServerProcess start(List<String> program, Path dataDir, String... flags) {
        return start(program, Map.of(), dataDir, flags);
    }

    private static ServerProcess start(
            List<String> program, Map<String, String> environment, Path dataDir, String... flags) {
        int clientPort = LoopbackPorts.free();
        // Comparisons hide the real address in outputs, so it must differ from the advertised ones.
        while (List.of(ADVERTISED_CLIENT, ADVERTISED_PEER).contains(HOST + clientPort)) {
            clientPort = LoopbackPorts.free();
        }
        List<String> command = new ArrayList<>(program);
        command.addAll(
                List.of(
                        "--name=one",
                        "--data-dir=" + dataDir,
                        "--listen-client-urls=http://127.0.0.1:" + clientPort,
                        "--advertise-client-urls=" + ADVERTISED_CLIENT,
                        "--listen-peer-urls=http://127.0.0.1:" + LoopbackPorts.free(),
                        "--initial-advertise-peer-urls=" + ADVERTISED_PEER,
                        "--initial-cluster=one=" + ADVERTISED_PEER));
        command.addAll(List.of(flags));
        if (!KeyspaceSwitch.IS_ON || !program.contains(Launcher.program().toString())) {
            return launch(command, environment, clientPort);
        }
        KeyspaceSwitch keyspace = new KeyspaceSwitch(command);
        ServerProcess member = launch(keyspace.command(), environment, clientPort);
        member.keyspace = keyspace;
        return member;
    }

    /** Starts {@code plinth server} with these flags and no others. */
    public static ServerProcess plinthWith(int clientPort, List<String> flags) {
        List<String> command = new ArrayList<>(List.of(Launcher.program().toString(), "server"));
        command.addAll(flags);
        return launch(command, Map.of(), clientPort);
    }

    /** Starts a server in a working directory, with these flags and no others. */
    public static ServerProcess in(
            Path folder, List<String> program, int clientPort, List<String> flags) {
        List<String> command = new ArrayList<>(program);
        command.addAll(flags);
        return launch(Map.of(), clientPort, new ProcessBuilder(command).directory(folder.toFile()));
    }

    private static ServerProcess launch(
            List<String> command, Map<String, String> environment, int clientPort) {
        return launch(environment, clientPort, new ProcessBuilder(command));
    }

    private static ServerProcess launch(
            Map<String, String> environment, int clientPort, ProcessBuilder builder) {
        try {
            builder.redirectOutput(ProcessBuilder.Redirect.DISCARD);
            builder.environment().putAll(environment);
            return new ServerProcess(builder.start(), clientPort);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public String endpoint() {
        return "127.0.0.1:" + clientPort;
    }

    /**
     * A client's output, ready to be compared with one of etcd. Under the {@link KeyspaceSwitch},
     * it gets the cluster ID and the client URL that the main store would have had.
     */
    public String comparable(String output) {
        return keyspace == null ? output : keyspace.asOfMainStore(output);
    }

    public ProcessHandle handle() {
        return process.toHandle();
    }

    /** All lines that the process has logged so far. */
    public List<String> log() {
        synchronized (log) {
            return List.copyOf(log);
        }
    }

    public ServerProcess awaitReady() {
        try {
            ready.get(START_LIMIT.toSeconds(), TimeUnit.SECONDS);
            if (keyspace != null) {
                keyspace.awaitKeyspace();
            }
            return this;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw failed("interrupted");
        } catch (ExecutionException | TimeoutException | AssertionError e) {
            process.destroyForcibly();
            throw failed("not ready: " + e);
        }
    }

    /** Waits until a line that contains {@code text} has been logged. */
    public void awaitLine(String text) {
        awaitLine(text, 0);
    }

    /** Waits until a starting process has logged a line that contains {@code text}. */
    public void awaitStartLine(String text) {
        awaitLine(text, 0, START_LIMIT);
    }

    /** Waits until more than {@code before} lines that contain {@code text} have been logged. */
    public void awaitLine(String text, int before) {
        awaitLine(text, before, STOP_LIMIT);
    }

    /** Waits until a line contains {@code text}, and returns false if the process ends first. */
    public boolean logsBeforeExit(String text, Duration limit) {
        return awaitLineOrExit(text, 0, limit);
    }

    private void awaitLine(String text, int before, Duration limit) {
        if (!awaitLineOrExit(text, before, limit)) {
            throw failed("\"" + text + "\" was not logged");
        }
    }

    private boolean awaitLineOrExit(String text, int before, Duration limit) {
        long deadline = System.nanoTime() + limit.toNanos();
        synchronized (log) {
            while (log.stream().filter(line -> line.contains(text)).count() <= before) {
                long left = TimeUnit.NANOSECONDS.toMillis(deadline - System.nanoTime());
                if (logEnded) {
                    return false;
                }
                if (left <= 0) {
                    throw failed("\"" + text + "\" was not logged");
                }
                try {
                    log.wait(left);
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                    throw failed("interrupted");
                }
            }
        }
        return true;
    }

    /**
     * Waits until the process ends, by itself or by an earlier signal, and returns the exit code.
     */
    public int awaitExit() {
        try {
            if (!process.waitFor(STOP_LIMIT.toSeconds(), TimeUnit.SECONDS)) {
                process.destroyForcibly();
                throw failed("did not end within " + STOP_LIMIT);
            }
            logReader.join();
            return process.exitValue();
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw failed("interrupted");
        }
    }

    /** Sends SIGTERM and returns the exit code. */
    public int stop() {
        // Process.destroy would close the streams, and we would lose the last log lines.
        process.toHandle().destroy();
        return awaitExit();
    }

    /** Sends SIGKILL. */
    public void kill() {
        process.destroyForcibly();
        awaitExit();
    }

    /** Sends SIGSTOP. */
    public void pause() {
        signal("STOP");
    }

    /** Sends SIGCONT. */
    public void resume() {
        signal("CONT");
    }

    private void signal(String name) {
        CommandRun.of("kill", "-" + name, String.valueOf(process.pid())).succeeded();
    }

    @Override
    public void close() {
        if (process.isAlive()) {
            kill();
        }
    }

    private void readLog() {
        try (BufferedReader lines =
                new BufferedReader(
                        new InputStreamReader(process.getErrorStream(), StandardCharsets.UTF_8))) {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                synchronized (log) {
                    log.add(line);
                    log.notifyAll();
                }
                if (line.contains(READY)) {
                    ready.complete(null);
                }
            }
        } catch (IOException e) {
            synchronized (log) {
                log.add("log lost: " + e);
            }
        }
        synchronized (log) {
            logEnded = true;
            log.notifyAll();
        }
        ready.completeExceptionally(new IOException("the process has ended"));
    }

    private AssertionError failed(String why) {
        return new AssertionError(why + "\n" + String.join("\n", log()));
    }
}
