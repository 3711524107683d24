package dev.plinth.pagestore;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.PageFile;
import dev.plinth.pagestore.format.Meta;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/**
 * Opens a {@link Database}: finds the newest committed state in its file, checks it, and makes it
 * durable before anyone relies on it. <em>Saved checksums</em> are checksums of the pages that were
 * stored when the database was last in use.
 */
final class DatabaseOpening {
    /** No real file reaches this many transactions. Larger ids could overflow. */
    private static final long TXID_MAX = Long.MAX_VALUE / 2;

    /**
     * A file with saved checksums is preloaded only up to this size. Opening such a file needs none
     * of its pages, so preloading only serves to make the first reads faster.
     */
    private static final long PRELOAD_BYTES_MAX = 256 << 20;

    private DatabaseOpening() {}

    static Database open(Disk disk, Path path, Options options, boolean savesChecksums) {
        // The option "populate" preloads the file. With checksums, postpone that decision until we
        // know whether saved checksums exist.
        PageFile pageFile =
                PageFile.open(disk, path, savesChecksums ? options.withPopulate(false) : options);
        Meta meta;
        try {
            meta = pageFile.readMetas().active(path);
            String problem = metaProblem(pageFile, meta);
            if (problem != null) {
                throw new DatabaseException.Corrupted(path, meta.pageId(), problem);
            }
            if (!options.readOnly()) {
                pageFile.makeOpenedStateDurable();
            }
            pageFile.savedSums().load(savesChecksums);
            boolean isWorthPreloading =
                    !pageFile.savedSums().isLoaded() || pageFile.fileBytes() <= PRELOAD_BYTES_MAX;
            if (savesChecksums
                    && options.populate()
                    && !options.lockInMemory()
                    && isWorthPreloading) {
                pageFile.preload();
            }
        } catch (IOException e) {
            pageFile.close();
            throw new DatabaseException.Failed(path, "open", e);
        } catch (RuntimeException | Error e) {
            pageFile.close();
            throw e;
        }
        long pagesInFile = pageFile.fileBytes() / pageFile.pageSize();
        // The high water mark is the number of pages that the state claims to have.
        boolean isTruncated =
                !options.readOnly() && Long.compareUnsigned(meta.highWaterMark(), pagesInFile) > 0;
        Meta initialMeta = isTruncated ? meta.withHighWaterMark(pagesInFile) : meta;
        // With checksums, ignore a stored list of free pages, because no checksum protects it.
        // Finding the free pages by walking the trees is cheap, because computing the checksums
        // reads all pages anyway.
        boolean dropsFreelist = savesChecksums && !isTruncated && meta.isFreelistPersisted();
        if (dropsFreelist) {
            initialMeta = withoutFreelist(meta);
        }
        Database database = new Database(pageFile, initialMeta, options, savesChecksums);
        try {
            if (!options.readOnly() && !savesChecksums) {
                // If the file has saved checksums, compare all pages with them now. The first
                // commit makes them void, and damage could then no longer be found.
                database.requireChecksums();
            }
            if (isTruncated) {
                recoverTruncated(database, meta);
            } else {
                database.finishOpening();
            }
            if (dropsFreelist) {
                replaceMeta(database);
            }
            return database;
        } catch (RuntimeException | Error e) {
            database.abandon();
            throw e;
        }
    }

    /**
     * Checks that a meta page's page size and transaction id are plausible. A valid checksum does
     * not prove that, because another program may have written the page.
     *
     * @return what is wrong, or null
     */
    private static @Nullable String metaProblem(PageFile pageFile, Meta meta) {
        if (meta.pageSize() != pageFile.pageSize()) {
            return "page size "
                    + Integer.toUnsignedString(meta.pageSize())
                    + " in a file of pages of "
                    + pageFile.pageSize();
        }
        return meta.txid() < 0 || meta.txid() > TXID_MAX
                ? "transaction id " + Long.toUnsignedString(meta.txid())
                : null;
    }

    /**
     * Repairs a file that has fewer pages than its meta page says. Earlier versions of Plinth could
     * cause this, by truncating the file during a checkpoint. Only free pages were cut off, so the
     * state is intact if all pages of its trees exist. The search for free pages verifies that. A
     * file with a stored free list skips this search, so we reject it.
     */
    private static void recoverTruncated(Database database, Meta meta) {
        DatabaseException.Corrupted refusal =
                new DatabaseException.Corrupted(
                        database.path(), meta.pageId(), "page beyond the end of the file");
        if (meta.isFreelistPersisted()) {
            throw refusal;
        }
        try {
            database.finishOpening();
        } catch (DatabaseException.Corrupted e) {
            refusal.addSuppressed(e);
            throw refusal;
        }
        replaceMeta(database);
    }

    private static Meta withoutFreelist(Meta meta) {
        return new Meta(
                meta.pageSize(),
                meta.flags(),
                meta.root(),
                meta.rootSequence(),
                Meta.NO_FREELIST,
                meta.highWaterMark(),
                meta.txid());
    }

    /**
     * Makes an empty commit and a checkpoint, so that the next program that opens the file finds a
     * meta page that matches the opened state.
     */
    private static void replaceMeta(Database database) {
        try (WriteTransaction transaction = database.beginWrite()) {
            transaction.commit();
        }
        database.checkpoint();
    }
}
