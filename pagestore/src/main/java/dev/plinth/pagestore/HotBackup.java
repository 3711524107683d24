package dev.plinth.pagestore;

import dev.plinth.pagestore.file.PageFile;
import dev.plinth.pagestore.file.Pages;
import dev.plinth.pagestore.file.ScanWindow;
import dev.plinth.pagestore.file.Trailer;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.freelist.FreePages;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.nio.file.Path;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Copies one committed state of a database that is in use to a file or a channel, like bbolt's
 * {@code Tx.WriteTo}. The copy has two meta pages generated for that state, then the file's pages
 * unchanged, including free ones, and optionally a {@link Trailer} with the files that are kept
 * beside the database. It reads through the open file, so it cannot accidentally copy another file
 * that has taken its name.
 *
 * <p>Meta page 0 gets the state's transaction id, and meta page 1 that id minus one. Normally, even
 * ids go to page 0 and odd ones to page 1. The copy can ignore this rule: both pages point to the
 * same state, so the next commit may overwrite either of them.
 */
final class HotBackup {
    private static final int CHUNK_BYTES = 1 << 20;

    private final PageFile pageFile;
    private final Meta meta;
    private final Pages pages;
    private final @Nullable Trailer trailer;

    /** The state's free pages, ascending. Null until a page does not match its checksum. */
    private long @Nullable [] freePages;

    HotBackup(PageFile pageFile, CommittedState state, @Nullable Trailer trailer) {
        this.trailer = trailer;
        this.pageFile = pageFile;
        this.meta = state.meta();
        this.pages = state.pages();
    }

    /** Receives the copy in pieces, in order. */
    @FunctionalInterface
    interface Sink {
        void write(MemorySegment piece) throws IOException;
    }

    /** The size of the copy without its trailer. */
    long sizeBytes() {
        return meta.highWaterMark() * meta.pageSize();
    }

    /** Passes the copy to the sink, from a byte offset to its end. */
    private void copy(long offset, Sink sink) throws IOException {
        int pageSize = meta.pageSize();
        long end = sizeBytes() + (trailer == null ? 0 : trailer.sizeBytes());
        try (Arena arena = Arena.ofConfined();
                ScanWindow window = new ScanWindow(pageFile.cache())) {
            MemorySegment chunk =
                    arena.allocate(Math.max(CHUNK_BYTES, pageSize), /* byteAlignment= */ 4096);
            for (long at = offset - offset % pageSize; at < end; ) {
                MemorySegment piece = readPiece(at, chunk, window);
                sink.write(piece.asSlice(Math.max(0, offset - at)));
                at += piece.byteSize();
            }
        }
    }

    /** Puts the next pages of the copy into a buffer, and returns them. */
    private MemorySegment readPiece(long at, MemorySegment chunk, ScanWindow window)
            throws IOException {
        long page = at / meta.pageSize();
        if (page < 2) {
            meta.withTxid(meta.txid() - page).write(chunk, 0, /* pageId= */ page);
            if (trailer != null) {
                trailer.marks().write(chunk);
            }
            return chunk.asSlice(0, meta.pageSize());
        }
        if (trailer != null && at >= sizeBytes()) {
            return chunk.asSlice(0, trailer.read(chunk, at - sizeBytes()));
        }
        MemorySegment piece = chunk.asSlice(0, Math.min(chunk.byteSize(), sizeBytes() - at));
        // Read ahead, without filling the page cache.
        window.prefetch(at, piece.byteSize());
        // If the file has been truncated since, the missing pages are free in this state.
        piece.asSlice(pageFile.file().pread(piece, at)).fill((byte) 0);
        verify(page, piece);
        return piece;
    }

    /**
     * Compares the pages just read with their checksums. Throws for a mismatch, unless the page is
     * free in this state.
     */
    private void verify(long firstPage, MemorySegment piece) throws IOException {
        int pageSize = meta.pageSize();
        for (long at = 0; at < piece.byteSize(); at += pageSize) {
            long page = firstPage + at / pageSize;
            // The writer may just be filling a page that is free in this state. So after a
            // mismatch, read the page again between two commits.
            if (pageFile.checksums().matches(page, piece, at)
                    || pageFile.readAndVerify(page, piece.asSlice(at, pageSize))) {
                continue;
            }
            if (freePages == null) {
                // Make the search for free pages validate all pages anew. If the damaged page is in
                // use, the search then throws an error that names its keys.
                pageFile.checkedPages().clear();
                freePages = FreePages.of(meta, pages);
            }
            if (Arrays.binarySearch(freePages, page) < 0) {
                throw pageFile.checksums().reportDamage(page, MemorySegment.NULL);
            }
        }
    }

    void writeTo(Disk disk, Path target) throws IOException {
        try (DiskFile copy =
                disk.open(
                        target,
                        Disk.OWNER_FILE,
                        OpenFlag.READ,
                        OpenFlag.WRITE,
                        OpenFlag.CREATE,
                        OpenFlag.TRUNCATE)) {
            long[] position = {0};
            copy(
                    /* offset= */ 0,
                    piece -> {
                        copy.pwrite(piece, position[0]);
                        position[0] += piece.byteSize();
                    });
            copy.fsync();
        }
    }

    void writeTo(WritableByteChannel channel, long offset) throws IOException {
        copy(
                offset,
                piece -> {
                    ByteBuffer rest = piece.asByteBuffer();
                    while (rest.hasRemaining()) {
                        channel.write(rest);
                    }
                });
    }
}
