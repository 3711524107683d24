package dev.plinth.bolt;

import dev.plinth.cli.CommandFailure;
import java.io.IOException;
import java.nio.file.Path;
import java.text.ParseException;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;
import jdk.jfr.Configuration;
import jdk.jfr.Recording;
import org.jspecify.annotations.Nullable;

/**
 * Records a profile of {@code plinth bolt bench} with Java Flight Recorder. It covers the
 * benchmark's writes, its reads, or both.
 */
final class BenchProfile implements AutoCloseable {
    private final String mode;
    private final List<Path> outputFiles;
    private @Nullable Recording recording;

    /**
     * Creates a profile without starting it.
     *
     * @param mode {@code w} to record the writes, {@code r} the reads, or {@code rw} both
     * @param resolvePath resolves the name of a file
     * @param files names of the files to write; empty ones are ignored
     */
    BenchProfile(String mode, Function<String, Path> resolvePath, String... files) {
        this.mode = mode;
        this.outputFiles =
                Stream.of(files).filter(file -> !file.isEmpty()).map(resolvePath).toList();
    }

    void beforeWrites() throws CommandFailure {
        if (mode.equals("rw") || mode.equals("w")) {
            start();
        }
    }

    void afterWrites() throws CommandFailure {
        if (mode.equals("w")) {
            stop();
        }
    }

    void beforeReads() throws CommandFailure {
        if (mode.equals("r")) {
            start();
        }
    }

    void afterReads() throws CommandFailure {
        stop();
    }

    private void start() throws CommandFailure {
        if (outputFiles.isEmpty()) {
            return;
        }
        try {
            Recording started = new Recording(Configuration.getConfiguration("profile"));
            recording = started;
            started.start();
        } catch (IOException | ParseException e) {
            throw new CommandFailure("bench: could not start profile: " + e.getMessage());
        }
    }

    /** Writes the recording. Does nothing if none is running. */
    private void stop() throws CommandFailure {
        Recording running = recording;
        if (running == null) {
            return;
        }
        recording = null;
        try (running) {
            running.stop();
            for (Path target : outputFiles) {
                dump(running, target);
            }
        }
    }

    private static void dump(Recording stopped, Path target) throws CommandFailure {
        try {
            stopped.dump(target);
        } catch (IOException e) {
            throw new CommandFailure(
                    "bench: could not write profile \"" + target + "\": " + e.getMessage());
        }
    }

    @Override
    public void close() {
        Recording running = recording;
        if (running != null) {
            running.close();
        }
    }
}
