package dev.plinth.mvcc.backend;

import dev.plinth.pagestore.Compaction;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.function.Consumer;

/**
 * Replaces a database file with a copy that has no free space, while no one uses it. The copy is
 * durable before it is renamed. So a crash leaves either the old file or the new one, and possibly
 * an unfinished {@code db.tmp}. The file system needs room for the copy.
 */
public final class OfflineDefragmentation {
    private static final String COPY_SUFFIX = ".tmp";
    private static final long COPY_BYTES_PER_TRANSACTION = 16L << 20;

    private OfflineDefragmentation() {}

    /** Receives the progress of the copy, after each mebibyte and at the end. */
    @FunctionalInterface
    public interface Progress {
        /**
         * Reports how many bytes of keys and values are copied. {@code totalBytes} is an estimate,
         * which {@code bytes} never exceeds.
         */
        void copied(long bytes, long totalBytes);
    }

    /**
     * Rewrites the file.
     *
     * @param options how to open it, including how to wait for its lock
     * @param progress receives the progress of the copy
     * @throws IOException if the copy could not be renamed, or the new name could not be made
     *     durable
     * @throws DatabaseException if the file could not be read or the copy could not be written;
     *     nothing has changed then
     */
    public static void rewrite(Disk disk, Path file, Options options, Progress progress)
            throws IOException {
        rewrite(disk, file, options, progress, /* prepare= */ _ -> {});
    }

    /**
     * Works like {@link #rewrite(Disk, Path, Options, Progress)}.
     *
     * @param prepare gets the path of the new file before anything is copied, for example to set
     *     its owner
     */
    public static void rewrite(
            Disk disk, Path file, Options options, Progress progress, Consumer<Path> prepare)
            throws IOException {
        Path copy = file.resolveSibling(file.getFileName() + COPY_SUFFIX);
        try (Database source = Database.open(disk, file, options)) {
            if (disk.exists(copy)) {
                // The copy must not include the remains of a crashed attempt.
                disk.unlink(copy);
            }
            long total = source.stats().inUseBytes();
            Options copyOptions = options.withPageSize(source.pageSize());
            try (Database target = Database.open(disk, copy, copyOptions)) {
                prepare.accept(copy);
                // This is bbolt's meaning of compaction: a copy without free pages, with all
                // history.
                Compaction.copy(
                        source,
                        target,
                        COPY_BYTES_PER_TRANSACTION,
                        bytes -> progress.copied(Math.min(bytes, total), total));
                target.checkpoint(); // makes the copy durable
                disk.rename(copy, file);
            } catch (IOException | RuntimeException e) {
                try {
                    disk.unlink(copy);
                } catch (IOException alsoFailed) {
                    // For example, because the copy could not even be created.
                    e.addSuppressed(alsoFailed);
                }
                throw e;
            }
        }
        Path directory = file.toAbsolutePath().getParent();
        disk.syncDirectory(directory == null ? file.toAbsolutePath() : directory);
    }

    /**
     * Rewrites the file, given the options class of release 0.1.0.
     *
     * @deprecated use {@link #rewrite(Disk, Path, Options, Progress)}
     */
    @Deprecated(since = "0.2.0")
    @SuppressWarnings("InlineMeSuggester")
    public static void rewrite(
            Disk disk, Path file, dev.plinth.pagestore.Options options, Progress progress)
            throws IOException {
        rewrite(disk, file, options.current(), progress);
    }
}
