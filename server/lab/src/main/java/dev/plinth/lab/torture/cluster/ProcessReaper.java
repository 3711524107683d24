package dev.plinth.lab.torture.cluster;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;

/**
 * Starts child processes that are killed when this JVM dies, no matter how. A shell reads their ids
 * from a pipe, and kills those that still run when the pipe breaks. A line {@code + ID} says that a
 * process has started, and {@code - ID} that it has ended. The shell ignores a terminal's signals,
 * such as that of Ctrl-C. Thread-safe.
 */
public final class ProcessReaper implements AutoCloseable {
    private static final String SCRIPT =
            """
            trap '' INT TERM HUP QUIT
            live=' '
            while read -r sign pid; do
              case $sign in
                +) live="$live$pid " ;;
                -) live="${live%% $pid *} ${live#* $pid }" ;;
              esac
            done
            for pid in $live; do kill -9 "$pid" 2>/dev/null; done
            exit 0
            """;

    private final Process shell;
    private final OutputStream pipe;

    /** Starts the shell. */
    public ProcessReaper() throws IOException {
        shell =
                new ProcessBuilder("/bin/sh", "-c", SCRIPT)
                        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                        .redirectError(ProcessBuilder.Redirect.DISCARD)
                        .start();
        pipe = shell.getOutputStream();
    }

    /** Starts a process that dies with this one. */
    public synchronized Process start(ProcessBuilder builder) throws IOException {
        Process process = builder.start();
        try {
            send("+ " + process.pid());
        } catch (IOException e) {
            process.destroyForcibly();
            throw e;
        }
        var _ = process.onExit().thenAccept(this::forget);
        return process;
    }

    private synchronized void forget(Process ended) {
        try {
            send("- " + ended.pid());
        } catch (IOException _) {
            // The reaper is closed, and the shell kills what is on its list.
        }
    }

    private void send(String line) throws IOException {
        pipe.write((line + "\n").getBytes(StandardCharsets.US_ASCII));
        pipe.flush();
    }

    /** Makes the shell kill the processes that still run, and waits until the shell has exited. */
    @Override
    public void close() throws IOException {
        synchronized (this) {
            pipe.close();
        }
        try {
            var _ = shell.waitFor();
        } catch (InterruptedException _) {
            // The shell finishes without us.
            Thread.currentThread().interrupt();
        }
    }
}
