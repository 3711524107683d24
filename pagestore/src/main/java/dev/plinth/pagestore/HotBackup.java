package dev.plinth.pagestore;

import dev.plinth.pagestore.file.PageFile;
import dev.plinth.pagestore.file.Pages;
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
 * Writes one state to a separate file: two meta pages generated for it, then the file's pages
 * unchanged, including free ones. It reads through the open file, so it cannot accidentally copy
 * another file that has taken its name.
 *
 * <p>Page 0 gets the state's transaction id and page 1 the id before it. In the original, an id's
 * parity determines its page. That does not matter here: both pages point to the same state, so the
 * next commit may overwrite either of them.
 */
final class HotBackup {
    private static final int CHUNK_BYTES = 1 << 20;

    private final PageFile pageFile;
    private final Meta meta;
    private final Pages pages;

    /** Only computed if a page is damaged. */
    private long @Nullable [] freePages;

    HotBackup(PageFile pageFile, CommittedState state) {
        this.pageFile = pageFile;
        this.meta = state.meta();
        this.pages = state.pages();
    }

    /** Receives the copy in pieces, from the start. */
    @FunctionalInterface
    interface Sink {
        void write(MemorySegment piece) throws IOException;
    }

    long sizeBytes() {
        return meta.highWaterMark() * meta.pageSize();
    }

    void writeTo(Sink sink) throws IOException {
        int pageSize = meta.pageSize();
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment chunk = arena.allocate(Math.max(CHUNK_BYTES, 2L * pageSize), 4096);
            meta.write(chunk, 0, 0);
            meta.withTxid(meta.txid() - 1).write(chunk, pageSize, 1);
            sink.write(chunk.asSlice(0, 2L * pageSize));
            long end = sizeBytes();
            for (long at = 2L * pageSize; at < end; ) {
                MemorySegment piece = chunk.asSlice(0, Math.min(chunk.byteSize(), end - at));
                long read = pageFile.file().pread(piece, at);
                if (read < piece.byteSize()) {
                    // The file has been truncated since. The missing pages are free in this state.
                    piece.asSlice(read).fill((byte) 0);
                }
                verify(at / pageSize, piece);
                sink.write(piece);
                at += piece.byteSize();
            }
        }
    }

    private void verify(long first, MemorySegment piece) throws IOException {
        int pageSize = meta.pageSize();
        for (long at = 0; at < piece.byteSize(); at += pageSize) {
            long page = first + at / pageSize;
            // The writer may just be filling a page that is free in this state.
            if (pageFile.sums().matches(page, piece, at)
                    || pageFile.readIntact(page, piece.asSlice(at, pageSize))) {
                continue;
            }
            if (freePages == null) {
                // If the page is in use, this walk fails at it, and can name its keys.
                pageFile.checked().clear();
                freePages = FreePages.of(meta, pages);
            }
            if (Arrays.binarySearch(freePages, page) < 0) {
                throw pageFile.sums().damaged(page, MemorySegment.NULL);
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
            writeTo(piece -> {
                copy.pwrite(piece, position[0]);
                position[0] += piece.byteSize();
            });
            copy.fsync();
        }
    }

    void writeTo(WritableByteChannel channel) throws IOException {
        writeTo(piece -> {
            ByteBuffer rest = piece.asByteBuffer();
            while (rest.hasRemaining()) {
                channel.write(rest);
            }
        });
    }
}
