package dev.plinth.server.sim.files;

import dev.plinth.server.state.storage.DataDir;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.OpenFlag;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.ValueLayout;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.random.RandomGenerator;

/** Changes a few bytes of a store's files, so that only a checksum shows it. */
public final class FileDamage {
    private static final int PAGE_BYTES = 4096;

    /** A page that ends with this many zeros has no content in its last byte. */
    private static final int UNUSED_BYTES = 32;

    private FileDamage() {}

    /** Damages the first segment of the log. */
    public static void toLog(SimulatedDisk disk, DataDir dir) throws IOException {
        String first =
                disk.list(dir.wal()).stream()
                        .filter(name -> name.endsWith(".wal"))
                        .sorted()
                        .findFirst()
                        .orElseThrow();
        change(disk, dir.wal().resolve(first), List.of(40L));
    }

    /**
     * Damages some pages of the database. A store checks a page only once, so the content must stay
     * for those that it has checked.
     */
    public static void toPages(SimulatedDisk disk, DataDir dir, RandomGenerator random)
            throws IOException {
        byte[] database = disk.content(dir.database());
        int odds = 1 + random.nextInt(4);
        List<Long> ends = new ArrayList<>();
        for (int end = 3 * PAGE_BYTES; end <= database.length; end += PAGE_BYTES) {
            if (Arrays.equals(
                            database,
                            end - UNUSED_BYTES,
                            end,
                            new byte[UNUSED_BYTES],
                            0,
                            UNUSED_BYTES)
                    && random.nextInt(odds) == 0) {
                ends.add(end - 1L);
            }
        }
        change(disk, dir.database(), ends);
    }

    private static void change(SimulatedDisk disk, Path path, List<Long> offsets)
            throws IOException {
        byte[] content = disk.content(path);
        try (Arena arena = Arena.ofConfined();
                DiskFile file = disk.open(path, 0, OpenFlag.WRITE)) {
            for (long offset : offsets) {
                file.pwrite(
                        arena.allocateFrom(ValueLayout.JAVA_BYTE, (byte) ~content[(int) offset]),
                        offset);
            }
            file.fsync();
        }
    }
}
