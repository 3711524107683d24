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
 * durable before anyone relies on it.
 */
final class DatabaseOpening {
    /** No real file reaches this many transactions. Larger ids could overflow. */
    private static final long TXID_MAX = Long.MAX_VALUE / 2;

    /**
     * A file with saved checksums is preloaded only up to this size. Opening it reads no page, but
     * loading a small file still makes the first reads faster.
     */
    private static final long PRELOAD_BYTES_MAX = 256 << 20;

    private DatabaseOpening() {}

    static Database open(Disk disk, Path path, Options options, boolean savesChecksums) {
        PageFile pageFile =
                PageFile.open(disk, path, savesChecksums ? options.withPopulate(false) : options);
        Meta meta;
        try {
            meta = pageFile.readMetas().active(path);
            String finding = findingOf(pageFile, meta);
            if (finding != null) {
                throw new DatabaseException.Corrupted(path, meta.pageId(), finding);
            }
            if (!options.readOnly()) {
                pageFile.makeFoundStateDurable();
            }
            pageFile.savedSums().load(savesChecksums);
            boolean isWorthLoading =
                    !pageFile.savedSums().isLoaded() || pageFile.fileBytes() <= PRELOAD_BYTES_MAX;
            if (savesChecksums && options.populate() && !options.lockInMemory() && isWorthLoading) {
                pageFile.preload();
            }
        } catch (IOException e) {
            pageFile.close();
            throw new DatabaseException.Failed(path, "open", e);
        } catch (RuntimeException | Error e) {
            pageFile.close();
            throw e;
        }
        long pages = pageFile.fileBytes() / pageFile.pageSize();
        boolean isCut =
                !options.readOnly() && Long.compareUnsigned(meta.highWaterMark(), pages) > 0;
        Meta start = isCut ? meta.withHighWaterMark(pages) : meta;
        // Computing checksums reads all pages anyway, and nothing vouches for a stored free list.
        boolean dropsFreelist = savesChecksums && !isCut && meta.isFreelistPersisted();
        if (dropsFreelist) {
            start = withoutFreelist(meta);
        }
        Database database = new Database(pageFile, start, options, savesChecksums);
        try {
            if (!options.readOnly() && !savesChecksums) {
                // After the first commit, nothing could tell any more that a page is damaged.
                database.requireChecksums();
            }
            if (isCut) {
                recoverCut(database, meta);
            } else {
                database.prepare();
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
    private static @Nullable String findingOf(PageFile pageFile, Meta meta) {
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
     * Repairs a file that is shorter than its state. Earlier versions could truncate the file while
     * a checkpoint was writing the meta page of a state with a longer file. Only free pages were
     * cut off, so the state is intact if all pages of its trees exist. The search for free pages
     * verifies that. A file with a stored free list skips this search, so we reject it.
     */
    private static void recoverCut(Database database, Meta meta) {
        DatabaseException.Corrupted refusal =
                new DatabaseException.Corrupted(
                        database.path(), meta.pageId(), "page beyond the end of the file");
        if (meta.isFreelistPersisted()) {
            throw refusal;
        }
        try {
            database.prepare();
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
     * Writes a meta page that matches the opened state, for the next program that opens the file.
     */
    private static void replaceMeta(Database database) {
        try (WriteTransaction transaction = database.beginWrite()) {
            transaction.commit();
        }
        database.checkpoint();
    }
}
