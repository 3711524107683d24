package dev.plinth.walio;

import dev.plinth.walio.frame.FrameBuffer;
import java.util.Optional;

/**
 * The settings of a {@link WriteAheadLog}. The defaults are those of the server.
 *
 * @param segmentBytes size of a new segment. The first commit after a segment reaches this size
 *     goes to a new one. A multiple of 4096
 * @param bufferBytes how many bytes can wait for a commit; when the buffer is full, {@code append}
 *     writes it out early. A multiple of 4096
 * @param writePath the I/O method that makes batches durable. If empty, the log tries all methods
 *     in its directory on start, and chooses one by their timings ({@link WritePathChoice})
 * @param backgroundFiller whether a background thread, the <em>filler</em>, prepares the next
 *     segment. Otherwise the log prepares each segment on demand, which suits single-threaded
 *     simulations
 * @param zeroAhead whether new segments are filled with zeros, so that commits change no metadata.
 *     Useless on copy-on-write file systems
 * @param sync false gives up durability (the flag {@code --unsafe-no-fsync})
 * @param observer receives events about commits, syncs and new segments
 * @param quietSegmentBytes the smallest segment size of an <em>elastic</em> log, which it uses
 *     while it writes little. The segments and the buffer of such a log grow and shrink with its
 *     load, and it has no filler thread, see {@link WriteAheadLog#filler}. 0 for a log whose
 *     segments all have the same size
 */
public record WalOptions(
        long segmentBytes,
        int bufferBytes,
        Optional<WritePath> writePath,
        boolean backgroundFiller,
        boolean zeroAhead,
        boolean sync,
        WalObserver observer,
        long quietSegmentBytes) {
    /** etcd's segment size: 64 000 000 bytes, which is 15 625 blocks. */
    public static final long SEGMENT_BYTES = 64_000_000;

    /** Default size of the batch buffer: one huge page. Only large batches make it that large. */
    public static final int BUFFER_BYTES = 2 << 20;

    /** Checks the ranges. */
    public WalOptions {
        if (segmentBytes < 4 * FrameBuffer.BLOCK || segmentBytes % FrameBuffer.BLOCK != 0) {
            throw new IllegalArgumentException("segment size " + segmentBytes);
        }
        if (bufferBytes < 2 * FrameBuffer.BLOCK || bufferBytes % FrameBuffer.BLOCK != 0) {
            throw new IllegalArgumentException("buffer size " + bufferBytes);
        }
        if (quietSegmentBytes != 0
                && (quietSegmentBytes < 4 * FrameBuffer.BLOCK
                        || quietSegmentBytes % FrameBuffer.BLOCK != 0
                        || quietSegmentBytes > segmentBytes)) {
            throw new IllegalArgumentException("smallest segment size " + quietSegmentBytes);
        }
        if (quietSegmentBytes != 0 && backgroundFiller) {
            throw new IllegalArgumentException("an elastic log has no filler thread");
        }
    }

    /** The options of a log whose segments all have the same size. */
    public WalOptions(
            long segmentBytes,
            int bufferBytes,
            Optional<WritePath> writePath,
            boolean backgroundFiller,
            boolean zeroAhead,
            boolean sync,
            WalObserver observer) {
        this(
                segmentBytes,
                bufferBytes,
                writePath,
                backgroundFiller,
                zeroAhead,
                sync,
                observer,
                /* quietSegmentBytes= */ 0);
    }

    /** The server's options. */
    public static WalOptions defaults() {
        return new WalOptions(
                SEGMENT_BYTES,
                BUFFER_BYTES,
                Optional.empty(),
                /* backgroundFiller= */ true,
                /* zeroAhead= */ true,
                /* sync= */ true,
                WalObserver.NONE);
    }

    /** Returns these options with another segment size. */
    public WalOptions withSegmentBytes(long bytes) {
        return new WalOptions(
                bytes,
                bufferBytes,
                writePath,
                backgroundFiller,
                zeroAhead,
                sync,
                observer,
                quietSegmentBytes);
    }

    /** Returns these options with another buffer size. */
    public WalOptions withBufferBytes(int bytes) {
        return new WalOptions(
                segmentBytes,
                bytes,
                writePath,
                backgroundFiller,
                zeroAhead,
                sync,
                observer,
                quietSegmentBytes);
    }

    /** Returns these options with a fixed write path. */
    public WalOptions withWritePath(WritePath path) {
        return new WalOptions(
                segmentBytes,
                bufferBytes,
                Optional.of(path),
                backgroundFiller,
                zeroAhead,
                sync,
                observer,
                quietSegmentBytes);
    }

    /** Returns these options with or without a filler thread. */
    public WalOptions withBackgroundFiller(boolean background) {
        return new WalOptions(
                segmentBytes,
                bufferBytes,
                writePath,
                background,
                zeroAhead,
                sync,
                observer,
                quietSegmentBytes);
    }

    /** Returns these options with or without zero-filled segments. */
    public WalOptions withZeroAhead(boolean zero) {
        return new WalOptions(
                segmentBytes,
                bufferBytes,
                writePath,
                backgroundFiller,
                zero,
                sync,
                observer,
                quietSegmentBytes);
    }

    /** Returns these options with or without syncs. */
    public WalOptions withSync(boolean on) {
        return new WalOptions(
                segmentBytes,
                bufferBytes,
                writePath,
                backgroundFiller,
                zeroAhead,
                on,
                observer,
                quietSegmentBytes);
    }

    /** Returns these options with another observer. */
    public WalOptions withObserver(WalObserver listener) {
        return new WalOptions(
                segmentBytes,
                bufferBytes,
                writePath,
                backgroundFiller,
                zeroAhead,
                sync,
                listener,
                quietSegmentBytes);
    }

    /**
     * Returns these options for an elastic log with this smallest segment, and without a filler
     * thread.
     */
    public WalOptions withQuietSegmentBytes(long bytes) {
        return new WalOptions(
                segmentBytes,
                bufferBytes,
                writePath,
                /* backgroundFiller= */ false,
                zeroAhead,
                sync,
                observer,
                bytes);
    }

    /**
     * Whether the log is elastic: the sizes of its segments and its buffer follow its write rate.
     * Keyspaces use such logs, so that an idle one takes little space.
     */
    public boolean isElastic() {
        return quietSegmentBytes != 0;
    }

    long smallestSegmentBytes() {
        return isElastic() ? quietSegmentBytes : segmentBytes;
    }
}
