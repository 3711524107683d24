package dev.plinth.nativebench.measure;

import dev.plinth.walio.io.AllocateMode;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The files that {@link Bench} writes to, in a temporary directory. There is one file for each
 * {@link WritePath.FileKind} (zeroed for direct writes, zeroed for buffered writes, only allocated,
 * or growing), so direct and buffered writes never go to the same file. Only the thread of the
 * benchmark uses this class; writers get the open files.
 */
final class BenchFiles implements AutoCloseable {
    private static final int FILL_CHUNK_BYTES = 1 << 20;
    private static final int ALIGNMENT = 64 << 10;

    private final Disk disk;
    private final Path directory;
    private final long fileBytes;
    private final Map<WritePath.FileKind, DiskFile> files = new EnumMap<>(WritePath.FileKind.class);
    private @Nullable String whyNoDirectWrites;
    private int directAlignmentBytes;
    private double zeroFillBytesPerSecond;

    /** Whether the directory is ours to remove. */
    private boolean ownsDirectory;

    BenchFiles(Disk disk, Path directory, long fileBytes) {
        this.disk = disk;
        this.directory = directory;
        this.fileBytes = fileBytes;
    }

    /** Creates the directory and the files, and measures how fast a file is filled with zeros. */
    void create(Clock clock) throws IOException {
        disk.createDirectory(directory, Disk.OWNER_DIRECTORY);
        ownsDirectory = true;
        Path direct = path(WritePath.FileKind.ZEROED_DIRECT);
        fillWithZeros(disk, direct, fileBytes);
        directAlignmentBytes = disk.status(direct).directAlignment();
        try {
            DiskFile file =
                    disk.open(
                            direct, /* mode= */ 0, OpenFlag.READ, OpenFlag.WRITE, OpenFlag.DIRECT);
            files.put(WritePath.FileKind.ZEROED_DIRECT, file);
        } catch (IOException e) {
            whyNoDirectWrites = String.valueOf(e.getMessage());
        }
        Path buffered = path(WritePath.FileKind.ZEROED_BUFFERED);
        long start = clock.monotonicNanos();
        fillWithZeros(disk, buffered, fileBytes);
        zeroFillBytesPerSecond = fileBytes * 1e9 / (clock.monotonicNanos() - start);
        files.put(WritePath.FileKind.ZEROED_BUFFERED, open(buffered));
        files.put(WritePath.FileKind.GROWING, open(path(WritePath.FileKind.GROWING)));
        files.put(WritePath.FileKind.FALLOCATED, open(path(WritePath.FileKind.FALLOCATED)));
        reset(WritePath.FileKind.FALLOCATED);
        disk.syncDirectory(directory);
    }

    private Path path(WritePath.FileKind kind) {
        return directory.resolve(kind.name().toLowerCase(Locale.ROOT));
    }

    private DiskFile open(Path path) throws IOException {
        return disk.open(path, Disk.OWNER_FILE, OpenFlag.READ, OpenFlag.WRITE, OpenFlag.CREATE);
    }

    /**
     * Fills a file with zeros, using large direct writes if possible, and syncs it once at the end.
     */
    static void fillWithZeros(Disk disk, Path path, long bytes) throws IOException {
        try (Arena arena = Arena.ofConfined();
                DiskFile file = openForFill(disk, path)) {
            MemorySegment zeros = arena.allocate(FILL_CHUNK_BYTES, ALIGNMENT);
            for (long at = 0; at < bytes; at += FILL_CHUNK_BYTES) {
                file.pwrite(zeros.asSlice(0, Math.min(FILL_CHUNK_BYTES, bytes - at)), at);
            }
            file.fsync();
        }
    }

    /** Opens a file for direct writes, or for buffered ones if the file system refuses those. */
    static DiskFile openForFill(Disk disk, Path path) throws IOException {
        OpenFlag[] plain = {OpenFlag.READ, OpenFlag.WRITE, OpenFlag.CREATE};
        OpenFlag[] direct = {OpenFlag.READ, OpenFlag.WRITE, OpenFlag.CREATE, OpenFlag.DIRECT};
        try {
            return disk.open(path, Disk.OWNER_FILE, direct);
        } catch (IOException e) {
            return disk.open(path, Disk.OWNER_FILE, plain);
        }
    }

    /**
     * Resets a file to its initial state: empty, or allocated but never written. A zeroed file is
     * only synced. This is not part of the measurement.
     */
    void reset(WritePath.FileKind kind) throws IOException {
        DiskFile file = file(kind);
        switch (kind) {
            case GROWING -> file.ftruncate(0);
            case FALLOCATED -> {
                file.ftruncate(0);
                file.fallocate(AllocateMode.EXTEND, /* position= */ 0, fileBytes);
            }
            case ZEROED_DIRECT, ZEROED_BUFFERED -> {}
        }
        file.fsync();
    }

    DiskFile file(WritePath.FileKind kind) {
        DiskFile file = files.get(kind);
        if (file == null) {
            throw new IllegalStateException("no file for " + kind);
        }
        return file;
    }

    Path directPath() {
        return path(WritePath.FileKind.ZEROED_DIRECT);
    }

    long fileBytes() {
        return fileBytes;
    }

    /** The reason why direct writes are not possible; null if they are. */
    @Nullable String whyNoDirectWrites() {
        return whyNoDirectWrites;
    }

    /** The alignment that direct writes need; 0 or negative if the kernel reports none. */
    int directAlignmentBytes() {
        return directAlignmentBytes;
    }

    double zeroFillBytesPerSecond() {
        return zeroFillBytesPerSecond;
    }

    @Override
    public void close() throws IOException {
        for (DiskFile file : files.values()) {
            file.close();
        }
        if (ownsDirectory) {
            remove(disk, directory);
        }
    }

    /** Removes a directory with its files, if it exists. */
    static void remove(Disk disk, Path directory) throws IOException {
        if (!disk.exists(directory)) {
            return;
        }
        for (String name : disk.list(directory)) {
            disk.unlink(directory.resolve(name));
        }
        disk.removeDirectory(directory);
    }
}
