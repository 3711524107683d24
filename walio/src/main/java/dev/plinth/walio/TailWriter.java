package dev.plinth.walio;

import dev.plinth.walio.frame.Crc32cChain;
import dev.plinth.walio.frame.FrameBuffer;
import dev.plinth.walio.io.Check;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.DiskFile;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/**
 * Writes new records to the end of the write-ahead log. It buffers records until the next commit;
 * the buffer mirrors the file's blocks, starting with the last partly filled one. A commit rewrites
 * that block. This is safe because its durable bytes do not change, and a disk writes each sector
 * completely or not at all, see {@link WriteAheadLog}. Only the log writer uses this.
 */
final class TailWriter {
    private final Clock clock;
    private final CommitTimer timer;
    private final WalObserver observer;
    private final Crc32cChain chain = new Crc32cChain();
    private final FrameBuffer buffer;

    private SegmentFile file;

    /** File offset of the buffer's first byte; always a block boundary. */
    private long bufferPosition;

    /** How many bytes at the start of the buffer are already durable. */
    private int durableInBuffer;

    private int recordsInBatch;

    TailWriter(Clock clock, CommitTimer timer, WalOptions options, SegmentFile file) {
        this.clock = clock;
        this.timer = timer;
        this.observer = options.observer();
        this.buffer =
                options.isElastic()
                        ? FrameBuffer.elastic(chain, options.bufferBytes())
                        : new FrameBuffer(chain, options.bufferBytes());
        this.file = file;
    }

    /**
     * Loads the last, partly filled block from the file, so that the next batch follows the last
     * record.
     *
     * @param end the file offset right after the last record
     * @param crc the running crc after that record
     */
    void continueAfter(DiskFile reader, long end, int crc) throws IOException {
        bufferPosition = end - end % FrameBuffer.BLOCK;
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment block =
                    arena.allocate(FrameBuffer.BLOCK).asSlice(0, end - bufferPosition);
            reader.pread(block, bufferPosition);
            buffer.load(block);
        }
        durableInBuffer = buffer.usedBytes();
        chain.seed(crc);
    }

    /** The running crc after the last record. */
    int crc() {
        return chain.value();
    }

    /** Continues at the start of another segment. The crc chain carries on. */
    void switchTo(SegmentFile next) {
        Check.that(!hasUncommitted(), "a segment ends with records that are not written");
        file = next;
        bufferPosition = 0;
        durableInBuffer = 0;
        buffer.clear();
    }

    /**
     * Shrinks the buffer to its initial size if the log is elastic, that is, sized by its load. All
     * records must be durable.
     */
    void shrink() {
        buffer.shrink();
    }

    void free() {
        buffer.free();
    }

    void putCrcRecord() {
        buffer.putCrcRecord();
    }

    void put(int type, byte[] data, int offset, int length) {
        buffer.put(type, data, offset, length);
        recordsInBatch++;
    }

    void put(int type, byte[] head, int headLength, byte[] rest, int offset, int length) {
        buffer.put(type, head, headLength, rest, offset, length);
        recordsInBatch++;
    }

    void put(int type, MemorySegment data, long offset, int length) {
        buffer.put(type, data, offset, length);
        recordsInBatch++;
    }

    boolean hasRoomFor(int dataBytes) {
        return buffer.hasRoomFor(dataBytes);
    }

    boolean hasUncommitted() {
        return buffer.usedBytes() > durableInBuffer;
    }

    /** File offset of the next record. */
    long position() {
        return bufferPosition + buffer.usedBytes();
    }

    SegmentFile file() {
        return file;
    }

    /**
     * Makes the whole buffer durable. After an exception, the state of the disk is unknown.
     *
     * <p>The two checks stop the log if the buffer's arithmetic is wrong, before it loses records.
     */
    void commit() throws IOException {
        long started = clock.monotonicNanos();
        timer.start(started);
        try {
            int length = buffer.padToBlock();
            if (length < buffer.usedBytes()) {
                throw new IllegalStateException(
                        "a commit of " + length + " bytes for records up to " + buffer.usedBytes());
            }
            file.writeDurably(buffer.content(), length, bufferPosition);
        } finally {
            timer.stop();
        }
        long tookNanos = clock.monotonicNanos() - started;
        observer.committed(tookNanos, recordsInBatch, buffer.usedBytes() - durableInBuffer);
        long durableEnd = position();
        bufferPosition += buffer.dropFullBlocks();
        durableInBuffer = buffer.usedBytes();
        if (position() != durableEnd) {
            throw new IllegalStateException(
                    "the next record would stand at "
                            + position()
                            + ", what is durable ends at "
                            + durableEnd);
        }
        recordsInBatch = 0;
    }
}
