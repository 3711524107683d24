package dev.plinth.pagestore.surgery;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.error.DatabaseException.Corrupted;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.format.PageHeader;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.OpenFlag;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Reads and repairs one of the two meta pages of a bbolt file, regardless of the other one. The
 * page header in front of the meta page's fields is ignored and stays as it is.
 *
 * @param fields the stored fields, correct or not
 * @param validity whether the page is valid
 * @param finding if it is invalid: what was expected and what was found
 */
public record MetaPage(Meta fields, Meta.Validity validity, String finding) {
    /** The smallest page size. Only this much of a meta page is read and written. */
    private static final int PAGE_BYTES_MIN = 1024;

    /**
     * New values for fields; null keeps the old value.
     *
     * @param pageSize page size in bytes
     * @param root root page of the root bucket; setting it also resets that bucket's sequence
     *     number to 0
     * @param freelist first page of the list of free pages
     * @param highWaterMark number of pages
     */
    public record Change(
            @Nullable Integer pageSize,
            @Nullable Long root,
            @Nullable Long freelist,
            @Nullable Long highWaterMark) {
        /** Whether there is nothing to change. */
        public boolean isEmpty() {
            return pageSize == null && root == null && freelist == null && highWaterMark == null;
        }

        private Meta applyTo(Meta meta) {
            return new Meta(
                    Objects.requireNonNullElse(pageSize, meta.pageSize()),
                    // The flags: they have no meaning, but bbolt's repair writes this value.
                    PageHeader.META,
                    Objects.requireNonNullElse(root, meta.root()),
                    root == null ? meta.rootSequence() : 0,
                    Objects.requireNonNullElse(freelist, meta.freelist()),
                    Objects.requireNonNullElse(highWaterMark, meta.highWaterMark()),
                    meta.txid());
        }
    }

    /**
     * Reads a meta page.
     *
     * @param index 0 or 1
     * @param pageSize where page 1 begins; unsigned, and irrelevant for page 0
     * @throws Corrupted with the reason {@code EOF} if the file is too short
     */
    public static MetaPage read(Disk disk, Path path, int index, int pageSize) {
        try (DiskFile file = disk.open(path, /* mode= */ 0, OpenFlag.READ);
                Arena arena = Arena.ofConfined()) {
            MemorySegment page = read(file, arena, index, pageSize);
            Meta.Validity validity = Meta.validate(page, 0);
            return new MetaPage(Meta.read(page, 0), validity, finding(page, validity));
        } catch (IOException e) {
            throw new DatabaseException.Failed(path, "read", e);
        }
    }

    private static String finding(MemorySegment page, Meta.Validity validity) {
        return switch (validity) {
            case OK -> "";
            case INVALID -> "magic %08x, expected %08x".formatted(Meta.magic(page, 0), Meta.MAGIC);
            case VERSION_MISMATCH ->
                    String.format(
                            Locale.ROOT,
                            "version %d, expected %d",
                            Meta.version(page, 0),
                            Meta.VERSION);
            case CHECKSUM ->
                    "checksum %016x, expected %016x"
                            .formatted(Meta.checksum(page, 0), Meta.computedChecksum(page, 0));
        };
    }

    private static MemorySegment read(DiskFile file, Arena arena, int index, int pageSize)
            throws IOException {
        MemorySegment page = arena.allocate(PAGE_BYTES_MIN, Long.BYTES);
        if (file.pread(page, position(index, pageSize)) < PAGE_BYTES_MIN) {
            throw new Corrupted(file.path(), index, "EOF");
        }
        return page;
    }

    private static long position(int index, int pageSize) {
        return index == 0 ? 0 : Integer.toUnsignedLong(pageSize);
    }

    /**
     * Changes fields of meta page {@code index}, and always repairs its magic number, version,
     * flags and checksum. The change is durable on return.
     *
     * @return whether a field was given or a repair was necessary
     */
    public static boolean update(Disk disk, Path path, int index, int pageSize, Change change) {
        try (DiskFile file = disk.open(path, /* mode= */ 0, OpenFlag.READ, OpenFlag.WRITE);
                Arena arena = Arena.ofConfined()) {
            MemorySegment page = read(file, arena, index, pageSize);
            MemorySegment changed = arena.allocate(PAGE_BYTES_MIN, Long.BYTES).copyFrom(page);
            change.applyTo(Meta.read(page, 0)).writeStructure(changed, 0);
            if (change.isEmpty() && changed.mismatch(page) < 0) {
                return false;
            }
            file.pwrite(changed, position(index, pageSize));
            file.fdatasync();
            return true;
        } catch (IOException e) {
            throw new DatabaseException.Failed(path, "update meta page " + index, e);
        }
    }
}
