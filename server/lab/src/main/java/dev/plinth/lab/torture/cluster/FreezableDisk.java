package dev.plinth.lab.torture.cluster;

import java.io.IOException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;

/**
 * An ext4 file system on a loop device, which a fault or a benchmark freezes so that its writes
 * hang. Its image is a sparse file beside the mount point, with the suffix {@code .img}.
 *
 * <p>A shell, the <em>holder</em> of the {@link PrivateMount}, mounts and freezes it. The shell
 * freezes only its working directory, and enters that only after the mount has succeeded. So it
 * cannot freeze another file system by mistake. It thaws the file system when its input ends, which
 * also happens if this process is killed. Thread-safe.
 */
public final class FreezableDisk extends PrivateMount {
    /**
     * The holder's script. {@code $1} is the mount point, and each line of input is an option for
     * {@code fsfreeze}.
     */
    private static final String SCRIPT =
            """
            trap '' INT TERM HUP QUIT PIPE
            PATH=$PATH:/usr/sbin:/sbin
            command -v fsfreeze >/dev/null || { echo fsfreeze is not installed; exit 1; }
            truncate -s 8G "$1.img" &&
              mkfs.ext4 -q -E lazy_itable_init=1,lazy_journal_init=1 "$1.img" &&
              mount -o loop,noinit_itable,discard "$1.img" "$1" &&
              cd "$1" || exit 1
            echo %1$s
            while read -r option; do fsfreeze "$option" . && echo %1$s; done
            fsfreeze --unfreeze . 2>/dev/null
            """
                    .formatted(DONE);

    /** The freezes that have not ended. The file system is frozen while there is one. */
    private final Set<Object> freezes = new HashSet<>();

    /** A freeze that lasts until it is closed. */
    @FunctionalInterface
    public interface Freeze extends AutoCloseable {
        @Override
        void close() throws IOException;
    }

    /**
     * Creates and mounts the file system.
     *
     * @param folder an absolute path; created if missing
     * @throws IOException with the reason if this machine or user cannot create such a file system
     */
    public FreezableDisk(Path folder) throws IOException {
        super(folder, start(folder));
    }

    /** Throws unless this process runs as root. */
    public static void requireRoot() throws IOException {
        if (!isRoot()) {
            throw new IOException("only root may mount and freeze a file system");
        }
    }

    private static Process start(Path folder) throws IOException {
        requireRoot();
        return holderBuilder(folder, SCRIPT).start();
    }

    /** Blocks all writes until the result is closed. Reads still work. Freezes may overlap. */
    public synchronized Freeze freeze() throws IOException {
        if (freezes.isEmpty()) {
            sendToHolder("--freeze");
        }
        Object token = new Object();
        freezes.add(token);
        return () -> end(token);
    }

    private synchronized void end(Object token) throws IOException {
        if (freezes.remove(token) && freezes.isEmpty()) {
            sendToHolder("--unfreeze");
        }
    }

    /** Ends all freezes at once. */
    synchronized void thaw() throws IOException {
        for (Object token : Set.copyOf(freezes)) {
            end(token);
        }
    }
}
