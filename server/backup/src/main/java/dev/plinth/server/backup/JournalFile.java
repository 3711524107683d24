package dev.plinth.server.backup;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.backup.archive.Failures;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.RecordFormat;
import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * Saves the backup's {@link Journal} in a file, and loads it after a restart. A restart replays
 * only the entries after the database's checkpoint, so the journal would lack the earlier ones.
 *
 * <p>Before each checkpoint, this class saves an <em>outline</em> of each recent entry: the entry
 * without its rows of bucket {@code key}. Those rows are most of the bytes, and a start can find
 * them in the database. The file is a series of blocks:
 *
 * <pre>
 *   block   size of the rest (4)  CRC-32C of the rest (4)  index (8)  outlines
 *   outline size of the rows left out, or -1 for a hole (4)  the entry without those rows
 * </pre>
 *
 * <p>A <em>hole</em> is an entry whose changes the journal lacks. A block's index is the log index
 * up to which the file is complete, or 0 if more blocks must follow. Only the backup needs this
 * file, and it begins a new history if the file is lost. So an error in this class never stops the
 * member.
 */
public final class JournalFile implements AutoCloseable {
    private static final String NAME = "backup-journal";

    /** The size of a block's first two fields: its size and its checksum. */
    private static final int FRAME_BYTES = 2 * Integer.BYTES;

    private static final int BLOCK_BYTES = 64 << 10;
    private static final ByteBuffer NO_BUFFER = ByteBuffer.allocate(0);

    private final Journal journal;
    private final Disk disk;
    private final Path folder;
    private final Path path;
    private final Log log;

    // Guarded by this. "block" collects the next block of the file. "window" is a copy of the
    // journal's bytes from windowStart on. Both are only allocated during a save, because each
    // keyspace has its own JournalFile.
    private ByteBuffer block = NO_BUFFER;
    private ByteBuffer window = NO_BUFFER;
    private long windowStart;
    private long fileBytes;
    private boolean hasWarned;
    private boolean isClosed;

    /**
     * The part of the journal that the file has; null if the next save must write the file anew.
     */
    private Journal.@Nullable Tail saved;

    /**
     * Fills an empty journal with the entries before the start, and saves it from now on. Call this
     * before the first entry is applied.
     *
     * @param revision the store's current revision, at which the file must end
     */
    public JournalFile(
            Journal journal, Backend backend, long revision, Disk disk, Path folder, Log log) {
        this.journal = journal;
        this.disk = disk;
        this.folder = folder;
        this.path = folder.resolve(NAME);
        this.log = log;
        try {
            if (disk.exists(path) && !load(backend, revision)) {
                journal.clear();
            }
        } catch (IOException
                | DatabaseException
                | BufferUnderflowException
                | IndexOutOfBoundsException e) {
            journal.clear();
            log.warn("cannot load the journal of the backup", "error", Failures.text(e));
        }
        journal.onCheckpoint(this::save);
    }

    /**
     * Loads the file, and returns whether it reaches the database's last entry. It ends earlier if
     * another program has written to the database since.
     */
    private boolean load(Backend backend, long revision) throws IOException {
        long index = backend.consistentIndex();
        long completeIndex = 0;
        try (DiskFile file = disk.open(path, /* mode= */ 0, OpenFlag.READ);
                RevisionRows rows = new RevisionRows(backend)) {
            long at = 0;
            for (ByteBuffer in = readBlock(file, at); in != null; in = readBlock(file, at)) {
                at += FRAME_BYTES + in.remaining();
                completeIndex = Math.max(completeIndex, in.getLong());
                while (in.hasRemaining()) {
                    int leftOutBytes = in.getInt();
                    int start = in.position();
                    int size = in.getInt(start);
                    Moment moment = RecordFormat.moment(in, start);
                    ByteBuffer otherRows =
                            in.slice(
                                    start + RecordFormat.ENTRY_HEADER_BYTES,
                                    size - RecordFormat.ENTRY_HEADER_BYTES);
                    in.position(start + size);
                    if (moment.index() <= index) {
                        journal.restore(
                                moment,
                                leftOutBytes == Journal.HOLE
                                        ? null
                                        : rows.read(moment.revision(), leftOutBytes, otherRows));
                    }
                }
            }
        }
        Journal.Place end = journal.end();
        return completeIndex >= index && end != null && end.moment().revision() == revision;
    }

    /**
     * Returns the content of a block after its checksum. Returns null at the end of the file, and
     * for a block that a crash has torn.
     */
    private static @Nullable ByteBuffer readBlock(DiskFile file, long at) throws IOException {
        long left = file.size() - at - FRAME_BYTES;
        if (left < Long.BYTES) {
            return null;
        }
        ByteBuffer frame = ByteBuffer.wrap(read(file, at, FRAME_BYTES));
        int size = frame.getInt();
        if (size < Long.BYTES || size > left) {
            return null;
        }
        byte[] content = read(file, at + FRAME_BYTES, size);
        return checksum(content, 0, size) == frame.getInt() ? ByteBuffer.wrap(content) : null;
    }

    private static byte[] read(DiskFile file, long at, int length) throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment memory = arena.allocate(length);
            var _ = file.pread(memory, at);
            return memory.toArray(ValueLayout.JAVA_BYTE);
        }
    }

    private static int checksum(byte[] bytes, int at, int length) {
        CRC32C crc = new CRC32C();
        crc.update(bytes, at, length);
        return (int) crc.getValue();
    }

    private synchronized void save() {
        Journal.Tail tail = journal.tail();
        Journal.Tail before = saved;
        if (isClosed || (before != null && before.index() == tail.index())) {
            return;
        }
        saved = null;
        try {
            // Append if the new entries follow the saved ones, and the file stays within its limit.
            // Otherwise replace the file.
            if (before != null
                    && before.to() >= tail.from()
                    && tail.to() - before.from() <= journal.savedBytesMax()) {
                write(path, before.to(), tail);
                saved = new Journal.Tail(before.from(), tail.to(), tail.index());
            } else {
                Path temporary = folder.resolve(NAME + ".tmp");
                fileBytes = 0;
                write(temporary, tail.from(), tail);
                disk.rename(temporary, path);
                disk.syncDirectory(folder);
                saved = tail;
            }
            hasWarned = false;
        } catch (IOException e) {
            if (!hasWarned) {
                log.warn(
                        "cannot save the journal of the backup, so a restart may leave a gap",
                        "error",
                        Failures.text(e));
            }
            hasWarned = true;
        }
    }

    private void write(Path name, long from, Journal.Tail tail) throws IOException {
        try (DiskFile file = disk.open(name, Disk.OWNER_FILE, OpenFlag.WRITE, OpenFlag.CREATE)) {
            if (fileBytes == 0) {
                file.ftruncate(0);
            }
            int bytes = (int) Math.min(BLOCK_BYTES, tail.to() - from);
            window = ByteBuffer.allocate(bytes).limit(0);
            block =
                    ByteBuffer.allocate(FRAME_BYTES + Long.BYTES + 2 * bytes)
                            .position(FRAME_BYTES + Long.BYTES);
            for (long at = from; at < tail.to(); ) {
                at = addOutline(at, tail.to());
                if (block.position() >= BLOCK_BYTES) {
                    writeBlock(file, /* index= */ 0);
                }
            }
            writeBlock(file, tail.index());
            file.fdatasync();
        } finally {
            block = NO_BUFFER;
            window = NO_BUFFER;
        }
    }

    /**
     * Adds the outline of the journal's entry at {@code position} to the block. Returns the
     * position of the next entry.
     */
    private long addOutline(long position, long to) throws IOException {
        int start = moveWindowTo(position, RecordFormat.ENTRY_HEADER_BYTES, to);
        int size = window.getInt(start);
        Moment moment = RecordFormat.moment(window, start);
        long end = position + Math.max(size, RecordFormat.ENTRY_HEADER_BYTES);
        long at = position + RecordFormat.ENTRY_HEADER_BYTES;
        // Skip the rows of bucket "key", which come first. revisionBytes() returns the size of such
        // a row, and 0 for any other row.
        for (int rowBytes = -1; rowBytes != 0 && at < end; at += rowBytes) {
            rowBytes =
                    RecordFormat.revisionBytes(
                            window, moveWindowTo(at, RecordFormat.ROW_HEADER_BYTES, to));
        }
        int keptBytes = RecordFormat.ENTRY_HEADER_BYTES + (int) (end - at);
        if (block.remaining() < Integer.BYTES + keptBytes) {
            block =
                    ByteBuffer.allocate(block.position() + Integer.BYTES + keptBytes)
                            .put(block.flip());
        }
        block.putInt(size == Journal.HOLE ? Journal.HOLE : size - keptBytes);
        RecordFormat.putEntryHeader(
                block,
                keptBytes,
                moment.index(),
                moment.checksum(),
                moment.revision(),
                moment.millis());
        while (at < end) {
            int length = (int) Math.min(end - at, window.capacity());
            block.put(window.array(), moveWindowTo(at, length, to), length);
            at += length;
        }
        return end;
    }

    /**
     * Makes sure that the window has {@code length} bytes of the journal from {@code position} on,
     * and returns their offset in the window. It copies nothing beyond {@code to}.
     */
    private int moveWindowTo(long position, int length, long to) throws IOException {
        if (position < windowStart || position + length > windowStart + window.limit()) {
            windowStart = position;
            window.limit((int) Math.min(window.capacity(), to - position));
            if (!journal.copy(position, window.array(), window.limit())) {
                throw new IOException("new changes have overtaken it; raise --backup-buffer-bytes");
            }
        }
        return (int) (position - windowStart);
    }

    private void writeBlock(DiskFile file, long index) throws IOException {
        int length = block.position();
        block.putInt(0, length - FRAME_BYTES).putLong(FRAME_BYTES, index);
        block.putInt(Integer.BYTES, checksum(block.array(), FRAME_BYTES, length - FRAME_BYTES));
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment memory = arena.allocate(length);
            MemorySegment.copy(block.array(), 0, memory, ValueLayout.JAVA_BYTE, 0, length);
            file.pwrite(memory, fileBytes);
        }
        fileBytes += length;
        block.clear().position(FRAME_BYTES + Long.BYTES);
    }

    /** Stops saving. Call this before the journal's memory is freed. */
    @Override
    public synchronized void close() {
        isClosed = true;
    }
}
