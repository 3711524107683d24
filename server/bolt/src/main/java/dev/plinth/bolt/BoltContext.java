package dev.plinth.bolt;

import dev.plinth.pagestore.options.LockWait;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import java.io.PrintStream;
import java.nio.file.Path;
import java.util.random.RandomGenerator;

/**
 * Everything that the commands of {@code plinth bolt} take from the outside.
 *
 * @param directory base of relative paths on the command line
 * @param tempDirectory folder for the benchmark's file
 * @param out results
 * @param err errors and progress
 * @param clock for the benchmark and for waiting
 * @param random for the benchmark's keys
 */
public record BoltContext(
        Disk disk,
        Path directory,
        Path tempDirectory,
        PrintStream out,
        PrintStream err,
        Clock clock,
        RandomGenerator random) {
    private static final long LOCK_NOTICE_DELAY_NANOS = 500_000_000;

    /**
     * How to wait for a file's lock: without a time limit, like bbolt, but with a notice to the
     * user.
     */
    LockWait lockWait() {
        return LockWait.forever(clock)
                .withNotice(
                        LOCK_NOTICE_DELAY_NANOS,
                        () ->
                                err.println(
                                        "the file is locked by another process, perhaps a running"
                                                + " member; waiting for it to exit"));
    }
}
