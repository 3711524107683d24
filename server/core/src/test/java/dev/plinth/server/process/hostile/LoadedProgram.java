package dev.plinth.server.process.hostile;

import dev.plinth.server.harness.CommandRun;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.harness.ServerProcess;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * The server under hostile load, started on loopback: Plinth with a heap of 512 MB, or another
 * program that accepts etcd's flags, set by {@code -Dplinth.hostile.program=FILE}.
 *
 * <p>Its memory is monitored all the time. If it exceeds {@link #BYTES_MAX}, the process is killed
 * before the machine runs out of memory.
 */
final class LoadedProgram implements AutoCloseable {
    /** Path of another program to test; empty for Plinth. */
    private static final String OTHER = System.getProperty("plinth.hostile.program", "");

    private static final String HEAP = "-Xmx512m";
    private static final long BYTES_MAX = 4L << 30;
    private static final int LOOK_MILLIS = 50;

    private final ServerProcess process;
    private final int peerPort = LoopbackPorts.free();
    private final ScheduledExecutorService looks = Executors.newSingleThreadScheduledExecutor();
    private volatile long peakBytes;

    /** Starts the program on an empty directory and waits until it serves. */
    LoadedProgram(Path dataDir) {
        String peerUrl = "--listen-peer-urls=http://127.0.0.1:" + peerPort;
        process =
                isPlinth()
                        ? ServerProcess.plinthIn(Map.of("PLINTH_JAVA_OPTS", HEAP), dataDir, peerUrl)
                        : ServerProcess.program(Path.of(OTHER), dataDir, peerUrl);
        var _ =
                looks.scheduleWithFixedDelay(
                        this::look, LOOK_MILLIS, LOOK_MILLIS, TimeUnit.MILLISECONDS);
    }

    static boolean isPlinth() {
        return OTHER.isEmpty();
    }

    ServerProcess process() {
        return process;
    }

    HostileProcess clients() {
        return new HostileProcess(URI.create("//" + process.endpoint()).getPort(), peerPort);
    }

    private void look() {
        long bytes = residentBytes();
        peakBytes = Math.max(peakBytes, bytes);
        if (bytes > BYTES_MAX) {
            process.kill();
        }
    }

    /** Peak memory since the last call. */
    long takePeakBytes() {
        long peak = Math.max(peakBytes, residentBytes());
        peakBytes = 0;
        return peak;
    }

    /** Current resident memory, or 0 if the process has ended. */
    long residentBytes() {
        try (Stream<String> lines =
                Files.lines(Path.of("/proc/" + process.handle().pid() + "/status"))) {
            return lines.filter(line -> line.startsWith("VmRSS:"))
                    .mapToLong(line -> Long.parseLong(line.replaceAll("\\D", "")) << 10)
                    .findFirst()
                    .orElse(0);
        } catch (IOException _) {
            return 0;
        }
    }

    /**
     * Memory in use: for Plinth, the live heap after a garbage collection; for another program, its
     * resident memory.
     */
    long heldBytes() {
        if (!isPlinth()) {
            return residentBytes();
        }
        String histogram =
                CommandRun.of(
                                Path.of(System.getProperty("java.home"), "bin", "jcmd").toString(),
                                String.valueOf(process.handle().pid()),
                                "GC.class_histogram")
                        .succeeded()
                        .stdout();
        String total = histogram.substring(histogram.lastIndexOf("Total")).strip();
        return Long.parseLong(total.split("\\s+")[2]);
    }

    @Override
    public void close() {
        looks.shutdownNow();
        process.close();
    }
}
