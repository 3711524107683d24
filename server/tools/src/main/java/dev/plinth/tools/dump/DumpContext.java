package dev.plinth.tools.dump;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.io.BufferedOutputStream;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;

/**
 * The files, output streams and clock that {@code dump-db} and {@code dump-logs} use.
 *
 * @param directory the directory against which relative paths on the command line are resolved
 * @param out receives the dump
 * @param clock gives the dates of messages, and times the wait for a file lock
 * @param zone the time zone for the dates of messages
 */
public record DumpContext(
        Disk disk, Path directory, PrintStream out, PrintStream err, Clock clock, ZoneId zone) {
    private static final int OUTPUT_BUFFER_BYTES = 1 << 16;
    private static final DateTimeFormatter DATE =
            DateTimeFormatter.ofPattern("yyyy/MM/dd HH:mm:ss");

    /** The files, streams and clock of this process. The output is buffered. */
    static DumpContext ofProcess() {
        OutputStream out =
                new BufferedOutputStream(
                        new FileOutputStream(FileDescriptor.out), OUTPUT_BUFFER_BYTES);
        return new DumpContext(
                new LinuxDisk(),
                Path.of(""),
                new PrintStream(out, false, UTF_8),
                new PrintStream(new FileOutputStream(FileDescriptor.err), true, UTF_8),
                new SystemClock(),
                ZoneId.systemDefault());
    }

    /**
     * Prints a message to the error stream, with the date and time in front, like Go's log package.
     */
    void log(String message) {
        err.println(
                DATE.format(Instant.ofEpochMilli(clock.wallMillis()).atZone(zone)) + " " + message);
    }
}
