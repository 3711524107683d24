package dev.plinth.lab.torture;

import dev.plinth.cli.Console;
import dev.plinth.lab.torture.cluster.ProcessReaper;
import dev.plinth.tools.cluster.Folders;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Cleans up when the user stops {@code plinth torture}: kills the members, and deletes the data of
 * the current round unless a violation has been found in it. Thread-safe.
 */
final class ShutdownCleanup {
    private static final int TRIES = 5;
    private static final long RETRY_MILLIS = 100;

    private final ProcessReaper reaper;
    private final Console console;
    private @Nullable Path folder;
    private boolean isShuttingDown;

    /** Registers the shutdown hook. */
    ShutdownCleanup(ProcessReaper reaper, Console console) {
        this.reaper = reaper;
        this.console = console;
        Runtime.getRuntime().addShutdownHook(new Thread(this::onShutdown, "end"));
    }

    /** Sets the folder to delete if the program is stopped; null to keep everything. */
    synchronized void deleteOnShutdown(@Nullable Path roundFolder) {
        folder = roundFolder;
    }

    /**
     * Prints a line, unless the program is being stopped: findings mean nothing once members are
     * killed.
     */
    synchronized void printUnlessShuttingDown(String line) {
        if (!isShuttingDown) {
            console.println(line);
            console.flush();
        }
    }

    /**
     * Blocks for ever if the program is being stopped, so that the signal determines the exit code,
     * and not the caller.
     */
    void blockIfShuttingDown() throws InterruptedException {
        boolean ending;
        synchronized (this) {
            ending = isShuttingDown;
        }
        if (ending) {
            Thread.sleep(Long.MAX_VALUE);
        }
    }

    private void onShutdown() {
        Path toDelete;
        synchronized (this) {
            isShuttingDown = true;
            toDelete = folder;
        }
        try {
            reaper.close();
        } catch (IOException e) {
            console.error("some members may be left: " + e.getMessage());
        }
        for (int i = 0; toDelete != null && i < TRIES; i++) {
            try {
                Folders.delete(toDelete);
                break;
            } catch (IOException | UncheckedIOException _) {
                // The last members are still exiting.
                pause();
            }
        }
        console.error("interrupted; all members are stopped");
    }

    private static void pause() {
        try {
            Thread.sleep(RETRY_MILLIS);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }
}
