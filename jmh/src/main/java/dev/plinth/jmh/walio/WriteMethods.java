package dev.plinth.jmh.walio;

import dev.plinth.jmh.walio.WriteMethod.Kind;
import dev.plinth.jmh.walio.WriteMethod.Operation;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.io.AllocateMode;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Creates the write methods that {@link AppendComparison} measures: Plinth's log, etcd's way of
 * writing, and the <em>floor</em>. The floor is the best that the disk can do: plain overwrites of
 * existing blocks, as in {@code plinth disk bench}. Each method has its own files, because a block
 * that another method has just written is faster to write again.
 *
 * <p>A file's position on the device changes the median latency by a few percent. So overwrites
 * switch to the next file every few hundred writes, like the log switches segments.
 */
final class WriteMethods implements AutoCloseable {
    static final int BLOCK_BYTES = 4096;
    static final long FILE_BYTES = 8000 * BLOCK_BYTES;

    /** Number of entries after which old log segments are released. */
    private static final long RELEASE_ENTRIES = 16_384;

    private static final int FILES_PER_METHOD = 3;
    private static final int WRITES_BEFORE_NEXT_FILE = 250;

    private final Disk disk;
    private final Path directory;
    private final Arena arena = Arena.ofShared();
    private final List<DiskFile> openFiles = new ArrayList<>();
    private final List<WriteMethod> all = new ArrayList<>();

    WriteMethods(Disk disk, Path directory, WriteAheadLog log) throws IOException {
        this.disk = disk;
        this.directory = directory;
        add(Kind.LOG, "log: append + commit", appendOne(log));
        add(
                Kind.FLOOR,
                "floor: direct, RWF_DSYNC",
                overwrite(BLOCK_BYTES, /* dsync= */ true, OpenFlag.DIRECT));
        add(
                Kind.FLOOR,
                "floor: direct, fdatasync",
                overwrite(BLOCK_BYTES, /* dsync= */ false, OpenFlag.DIRECT));
        add(Kind.FLOOR, "floor: buffered, RWF_DSYNC", overwrite(BLOCK_BYTES, /* dsync= */ true));
        add(Kind.FLOOR, "floor: buffered, fdatasync", overwrite(BLOCK_BYTES, /* dsync= */ false));
        add(Kind.ETCD, "etcd's way: fallocate, buffered, fdatasync", etcdWay());
        // Imitate the log's writes without its code. An entry ends in the middle of a block, so
        // each commit writes two blocks, and the next commit writes the second one again.
        add(
                Kind.EXPLANATION,
                "the log's blocks alone: two, the first one again",
                overwrite(2 * BLOCK_BYTES, /* dsync= */ true, OpenFlag.DIRECT));
    }

    private void add(Kind kind, String name, Operation operation) {
        all.add(new WriteMethod(kind, name, operation));
    }

    List<WriteMethod> all() {
        return all;
    }

    private DiskFile createZeroed(OpenFlag... extraFlags) throws IOException {
        List<OpenFlag> flags = new ArrayList<>(List.of(OpenFlag.WRITE, OpenFlag.CREATE));
        flags.addAll(List.of(extraFlags));
        Path path = directory.resolve("zeroed-" + openFiles.size());
        DiskFile file = disk.open(path, 0600, flags.toArray(OpenFlag[]::new));
        openFiles.add(file);
        // Write 64 blocks at a time. The file is exactly 125 times that size.
        MemorySegment zeros = arena.allocate(FILE_BYTES / 125, BLOCK_BYTES);
        for (long at = 0; at < FILE_BYTES; at += zeros.byteSize()) {
            file.pwrite(zeros, at);
        }
        file.fsync();
        return file;
    }

    static DiskFile createPreallocated(Disk disk, Path path) throws IOException {
        DiskFile file = disk.open(path, 0600, OpenFlag.WRITE, OpenFlag.CREATE);
        file.fallocate(AllocateMode.EXTEND, 0, FILE_BYTES);
        file.fsync();
        return file;
    }

    private static Operation appendOne(WriteAheadLog log) {
        byte[] entry = new byte[BLOCK_BYTES];
        Arrays.fill(entry, (byte) 1);
        long[] index = {0};
        return () -> {
            log.appendEntry(++index[0], entry, 0, entry.length);
            log.commit();
            if (index[0] % RELEASE_ENTRIES == 0) {
                log.releaseTo(index[0]);
                log.purge(/* segmentsMax= */ 2);
            }
        };
    }

    /**
     * Creates an operation that overwrites one or two blocks. It advances by one block each time,
     * whatever the length.
     *
     * @param dsync whether to write with RWF_DSYNC, instead of calling fdatasync afterwards
     */
    private Operation overwrite(int length, boolean dsync, OpenFlag... extraFlags)
            throws IOException {
        List<DiskFile> files = new ArrayList<>();
        for (int i = 0; i < FILES_PER_METHOD; i++) {
            files.add(createZeroed(extraFlags));
        }
        MemorySegment bytes = arena.allocate(length, BLOCK_BYTES).fill((byte) 1);
        long[] written = {0};
        return () -> {
            long number = written[0]++;
            DiskFile file = files.get((int) (number / WRITES_BEFORE_NEXT_FILE % files.size()));
            long position = number * BLOCK_BYTES % (FILE_BYTES - BLOCK_BYTES);
            if (dsync) {
                file.pwriteDsync(bytes, 0, length, position);
            } else {
                file.pwrite(bytes, position);
                file.fdatasync();
            }
        };
    }

    /**
     * Creates an operation that appends to a preallocated file, like etcd's log. When the file is
     * full, it is emptied and allocated again.
     */
    private Operation etcdWay() throws IOException {
        DiskFile file = createPreallocated(disk, directory.resolve("reserved"));
        openFiles.add(file);
        MemorySegment block = arena.allocate(BLOCK_BYTES).fill((byte) 1);
        long[] at = {0};
        return () -> {
            if (at[0] + BLOCK_BYTES > FILE_BYTES) {
                file.ftruncate(0);
                file.fallocate(AllocateMode.EXTEND, 0, FILE_BYTES);
                file.fsync();
                at[0] = 0;
            }
            file.pwrite(block, at[0]);
            file.fdatasync();
            at[0] += BLOCK_BYTES;
        };
    }

    @Override
    public void close() throws IOException {
        for (DiskFile file : openFiles) {
            file.close();
        }
        arena.close();
    }
}
