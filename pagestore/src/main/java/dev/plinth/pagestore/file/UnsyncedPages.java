package dev.plinth.pagestore.file;

import dev.plinth.walio.io.DiskFile;
import java.io.IOException;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Tracks the database pages written since the last checkpoint, with one bit per page, and sends
 * them to the device in small pieces. The writer adds pages. A checkpoint takes the whole set and
 * writes the pages to the device in ascending order, with at most two pieces in flight. This keeps
 * the device's queue short for the server's write-ahead log, whose syncs would otherwise wait
 * behind the whole checkpoint. The sync that follows has almost nothing left to do.
 *
 * <p>Between checkpoints, {@link #writeBehind} writes smaller pieces, so that a checkpoint usually
 * finds only a few pages.
 */
final class UnsyncedPages {
    /**
     * The size of a checkpoint's pieces: large enough to keep the device busy, and small enough to
     * wait for.
     */
    private static final long CHECKPOINT_PIECE_BYTES = 256 << 10;

    /**
     * The size of the pieces of {@link #writeBehind}. A write to the log that queues behind this
     * much takes about twice as long as usual.
     */
    static final int WRITE_BEHIND_PIECE_BYTES = 128 << 10;

    /**
     * {@link #writeBehind} leaves this many bytes for the checkpoint, because the newest pages are
     * often written again before then.
     */
    static final int WAITING_BYTES_MAX = 2 * WRITE_BEHIND_PIECE_BYTES;

    private record Span(long position, long length) {}

    private final int pageSize;

    /** The set of pages: page n has bit {@code n % 64} of word {@code n / 64}. */
    private long[] words = new long[64];

    private long pageCount;

    /** The page at which {@link #writeBehind} goes on, so that every page has its turn. */
    private long nextWriteBehindPage;

    UnsyncedPages(int pageSize) {
        this.pageSize = pageSize;
    }

    /** Adds the pages of a commit. */
    synchronized void add(CommitBuffer buffer) {
        for (int run = 0; run < buffer.runCount(); run++) {
            long end = buffer.firstPageOf(run) + buffer.runLength(run);
            if (end >>> 6 >= words.length) {
                long needed = Math.max((end >>> 6) + 1, words.length * 2L);
                words = Arrays.copyOf(words, Math.toIntExact(needed));
            }
            for (long page = buffer.firstPageOf(run); page < end; page++) {
                pageCount += (words[(int) (page >>> 6)] & 1L << page) == 0 ? 1 : 0;
                words[(int) (page >>> 6)] |= 1L << page;
            }
        }
    }

    private synchronized long[] takeAll() {
        long[] taken = words;
        words = new long[taken.length];
        pageCount = 0;
        return taken;
    }

    /** Writes a small piece to the device if many pages are waiting. Returns whether it did. */
    boolean writeBehind(DiskFile file) throws IOException {
        Span piece = takePiece();
        if (piece == null) {
            return false;
        }
        file.startWriteback(piece.position(), piece.length());
        file.awaitWriteback(piece.position(), piece.length());
        return true;
    }

    /**
     * Removes the next pages from the set, and returns the range of the file that contains them.
     * Returns null if too few are waiting.
     */
    private synchronized @Nullable Span takePiece() {
        if (pageCount * pageSize <= WAITING_BYTES_MAX) {
            return null;
        }
        long end = (long) words.length << 6;
        long start = nextPage(words, nextWriteBehindPage, end);
        if (start == end) {
            start = nextPage(words, 0, end);
        }
        long page = start;
        for (long bytes = 0; page < end && bytes < WRITE_BEHIND_PIECE_BYTES; bytes += pageSize) {
            words[(int) (page >>> 6)] &= ~(1L << page);
            pageCount--;
            nextWriteBehindPage = page + 1;
            page = nextPage(words, nextWriteBehindPage, end);
        }
        return new Span(start * pageSize, (nextWriteBehindPage - start) * pageSize);
    }

    /** Writes all pages to the device. The caller must sync afterwards. */
    void writeAll(DiskFile file) throws IOException {
        long[] pages = takeAll();
        long end = (long) pages.length << 6;
        long previousPosition = -1;
        long previousLength = 0;
        for (long start = nextPage(pages, 0, end); start < end; ) {
            long pieceEnd = start;
            // Clean pages in between cost nothing, because the kernel only writes dirty ones.
            for (long page = start;
                    page < end && (page - start) * pageSize < CHECKPOINT_PIECE_BYTES;
                    page = nextPage(pages, page + 1, end)) {
                pieceEnd = page + 1;
            }
            long position = start * pageSize;
            long length = (pieceEnd - start) * pageSize;
            file.startWriteback(position, length);
            if (previousPosition >= 0) {
                file.awaitWriteback(previousPosition, previousLength);
            }
            previousPosition = position;
            previousLength = length;
            start = nextPage(pages, pieceEnd, end);
        }
    }

    /** The first page in the set at or after {@code from}, or {@code end}. */
    private static long nextPage(long[] pages, long from, long end) {
        int word = (int) (from >>> 6);
        if (word >= pages.length) {
            return end;
        }
        long bits = pages[word] & -1L << from;
        while (bits == 0) {
            if (++word == pages.length) {
                return end;
            }
            bits = pages[word];
        }
        return ((long) word << 6) + Long.numberOfTrailingZeros(bits);
    }
}
