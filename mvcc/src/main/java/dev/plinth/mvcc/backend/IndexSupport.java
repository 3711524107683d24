package dev.plinth.mvcc.backend;

import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.TransferCopy;
import dev.plinth.walio.io.SideFile;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Gives the store what it needs from its {@link Backend} to save the key index in a {@link
 * SideFile} beside the database. The database stores a <em>mark</em>, a hash that identifies the
 * saved index. This class also counts the work that a start would need to bring the index up to
 * date, which tells when a save is due. {@link #beginTransfer} provides the database with its saved
 * index, to be sent to another member.
 */
public final class IndexSupport {
    /** Adding a revision to the index takes about as long as reading this many bytes. */
    private static final int COST_BYTES_PER_REVISION = 400;

    private static final String SIDE_FILE_KIND = "index";

    private final Backend backend;
    private final Database database;
    private final long unitBytes;
    private final AtomicLong replayCost = new AtomicLong();
    private volatile Runnable growthCallback = () -> {};

    IndexSupport(Backend backend, Database database, BackendOptions options) {
        this.backend = backend;
        this.database = database;
        this.unitBytes =
                Math.min(options.checkpointBytes(), BackendOptions.DEFAULT.checkpointBytes());
    }

    /**
     * Whether an index can be saved. Only a database with page checksums stores a mark, by which it
     * recognises its saved index.
     */
    public boolean isAvailable() {
        return database.savesChecksums();
    }

    /**
     * Returns the side file for the index. Content with another version than {@code format} counts
     * as missing.
     */
    public SideFile file(int format) {
        return database.sideFile(SIDE_FILE_KIND, format);
    }

    /**
     * Makes everything durable, and returns a fixed state of the database with its saved index, to
     * be sent to another member.
     */
    public TransferCopy beginTransfer() {
        backend.forceCommit();
        return database.beginTransfer(SIDE_FILE_KIND);
    }

    /** The mark of the saved index that belongs to the database. */
    public long mark() {
        return isAvailable() ? database.mark() : SideFile.NO_MARK;
    }

    /**
     * Stores the mark in the database. Flushes first, so that the file never has the mark without
     * all entries that were applied before it.
     */
    public void setMark(long mark) {
        backend.flush();
        backend.rewriteRevisions(write -> write.setMark(mark)); // changes no revision
    }

    /**
     * The number of bytes flushed between two checkpoints, but at most 64 MiB. The size thresholds
     * and intervals for saving the index are derived from it.
     */
    public long unitBytes() {
        return unitBytes;
    }

    /**
     * Estimates the total work of adding revisions to the index: those that were read at the start,
     * and all that were flushed since. So it only grows. Its unit is the time that it takes to read
     * one byte.
     */
    public long replayCost() {
        return replayCost.get();
    }

    /**
     * Adds the work for some revisions to {@link #replayCost}. {@code bytes} is the total size of
     * their key-value pairs.
     */
    public void count(long revisions, long bytes) {
        long cost = revisions * COST_BYTES_PER_REVISION + bytes;
        long before = replayCost.getAndAdd(cost);
        // Run the callback each time the cost passes a multiple of an eighth of the unit.
        long step = Math.max(1, unitBytes / 8);
        if (before / step != (before + cost) / step) {
            growthCallback.run();
        }
    }

    /** Sets a callback that runs, on any thread, when {@link #replayCost} has grown noticeably. */
    public void onGrowth(Runnable callback) {
        growthCallback = callback;
    }
}
