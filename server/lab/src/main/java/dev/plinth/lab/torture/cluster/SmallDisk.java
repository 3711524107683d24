package dev.plinth.lab.torture.cluster;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;

/**
 * A tmpfs of limited size for a member's data, which the fault {@code full-disk} can fill without
 * using up the user's disk space.
 */
public final class SmallDisk extends PrivateMount {
    private static final int MAIN_STORE_MEBIBYTES = 400;
    private static final int KEYSPACE_MEBIBYTES = 150;
    private static final int BLOCK_BYTES = 4096;
    private static final int BLOCKS_AT_ONCE = 256;

    /**
     * Mounts the file system.
     *
     * @param folder the mount point, which is created if it is missing
     * @param keyspaces how many busy keyspaces need room beside the main store
     * @throws IOException with the reason if this machine does not allow it
     */
    public SmallDisk(Path folder, int keyspaces) throws IOException {
        super(
                folder,
                holderBuilder(folder, script(MAIN_STORE_MEBIBYTES + keyspaces * KEYSPACE_MEBIBYTES))
                        .start());
    }

    /**
     * Returns a shell script that mounts the tmpfs. The mount exists only as long as the script's
     * process, so the script ends with {@code cat}, which runs until its input is closed.
     */
    private static String script(int mebibytes) {
        return String.format(
                Locale.ROOT,
                "mount -t tmpfs -o size=%dm tmpfs \"$1\" && echo %s && exec cat",
                mebibytes,
                DONE);
    }

    /** Fills up the remaining space. */
    void fill() {
        byte[] zeros = new byte[BLOCK_BYTES * BLOCKS_AT_ONCE];
        for (int bytes = zeros.length; bytes >= BLOCK_BYTES; bytes /= 2) {
            try (OutputStream out = Files.newOutputStream(fillerFile(bytes))) {
                while (true) {
                    out.write(zeros, 0, bytes);
                }
            } catch (IOException _) {
                // No space for a block of this size, but perhaps for a smaller one.
            }
        }
    }

    /** Frees the space that {@link #fill} has taken. */
    void removeFiller() throws IOException {
        for (int bytes = BLOCK_BYTES * BLOCKS_AT_ONCE; bytes >= BLOCK_BYTES; bytes /= 2) {
            Files.deleteIfExists(fillerFile(bytes));
        }
    }

    /** The file that {@link #fill} writes in blocks of this size. */
    private Path fillerFile(int bytes) {
        return seenFromOutside(mountPoint()).resolve("balloon-" + bytes);
    }
}
