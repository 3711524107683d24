package dev.plinth.server.boot.warmup;

import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Reads from {@code /proc/loadavg} how many threads of the whole machine run or wait for a core at
 * this moment. The warm-up uses this to find an idle core. One thread.
 */
final class RunQueue implements AutoCloseable {
    /**
     * The index of the field with the number of runnable threads. That number is 2 in the line
     * {@code 0.52 0.58 0.59 2/1190 4711}.
     */
    private static final int RUNNABLE_FIELD = 3;

    private final @Nullable RandomAccessFile loadavgFile;
    private final int cores;
    private final byte[] line = new byte[128];

    private RunQueue(@Nullable RandomAccessFile loadavgFile, int cores) {
        this.loadavgFile = loadavgFile;
        this.cores = cores;
    }

    /**
     * Opens the file. If the system hides these figures, a core always counts as idle.
     *
     * @param root contains {@code proc} and {@code sys}
     */
    static RunQueue open(Path root) {
        try {
            // The file lists the online cores, such as 0-3,8.
            String online = Files.readString(root.resolve("sys/devices/system/cpu/online"));
            int cores = 0;
            for (String range : online.strip().split(",", -1)) {
                String[] ends = range.split("-", -1);
                cores += Integer.parseInt(ends[ends.length - 1]) - Integer.parseInt(ends[0]) + 1;
            }
            return new RunQueue(
                    new RandomAccessFile(root.resolve("proc/loadavg").toFile(), "r"), cores);
        } catch (IOException | NumberFormatException _) {
            return new RunQueue(/* loadavgFile= */ null, /* cores= */ 0);
        }
    }

    /** Whether a core would be idle without the calling thread. */
    boolean hasIdleCore() {
        if (loadavgFile == null) {
            return true;
        }
        int length;
        try {
            loadavgFile.seek(0);
            length = loadavgFile.read(line);
        } catch (IOException _) {
            return true;
        }
        int threads = 0;
        for (int at = 0, field = 0; at < length && line[at] != '/'; at++) {
            if (line[at] == ' ') {
                field++;
            } else if (field == RUNNABLE_FIELD) {
                threads = 10 * threads + line[at] - '0';
            }
        }
        // The number includes the calling thread.
        return threads <= cores;
    }

    @Override
    public void close() throws IOException {
        if (loadavgFile != null) {
            loadavgFile.close();
        }
    }
}
