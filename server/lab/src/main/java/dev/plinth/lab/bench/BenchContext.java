package dev.plinth.lab.bench;

import dev.plinth.cli.Console;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;

/**
 * Holds what the commands of {@code plinth bench} take from their process, so that tests can
 * replace it. It also runs a command's measurement, and turns failures into error messages.
 *
 * @param console standard input, output and error
 * @param directory base of relative paths
 */
record BenchContext(
        Console console,
        Clock clock,
        Map<String, String> environment,
        Path directory,
        int processors) {
    @FunctionalInterface
    interface SessionTask {
        void run(BenchSession session)
                throws ToolFailure, CallFailure, IOException, InterruptedException;
    }

    /** Connects to the servers, runs the benchmark and writes the reports. */
    void measure(ParsedFlags flags, SessionTask work) throws ToolFailure {
        runOrFail(() -> {
            try (BenchSession session = BenchSession.open(this, flags)) {
                work.run(session);
                session.report().writeFiles();
            }
        });
    }

    /** The work of a command that needs no {@link BenchSession}. */
    @FunctionalInterface
    interface Task {
        void run() throws ToolFailure, CallFailure, IOException, InterruptedException;
    }

    /** Runs a task. If it fails, the command prints the reason and exits with code 1. */
    static void runOrFail(Task task) throws ToolFailure {
        try {
            task.run();
        } catch (CallFailure | IOException e) {
            throw ToolFailure.of(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw ToolFailure.error("interrupted");
        }
    }
}
