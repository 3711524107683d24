package dev.plinth.mvcc.backend;

import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.TransferCopy;
import dev.plinth.walio.io.SideFile;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Gives the store what it needs from its {@link Backend} to save the key index in a {@link
 * SideFile} beside the database. The database stores a <em>mark</em>, a hash that identifies the
 * saved index. This class also counts the work that a start would need to bring the index up to
 * date, which tells when a save is due.
 */
public final class IndexSupport {
    /** Adding a revision to the index takes about as long as reading this many bytes. */
    private static final int REVISION_BYTES = 400;

    private static final String KIND = "index";

    private final Backend backend;
    private final Database database;
    private final long unitBytes;
    private final AtomicLong replayCost = new AtomicLong();
    private volatile Runnable wakeUp = () -> {};

    IndexSupport(Backend backend, Database database, BackendOptions options) {
        this.backend = backend;
        this.database = database;
        this.unitBytes =
                Math.min(options.checkpointBytes(), BackendOptions.DEFAULT.checkpointBytes());
    }

    /** Whether the database can tell that a saved index is its own. */
    public boolean isAvailable() {
        return database.savesChecksums();
    }

    /** The files for the index. */
    public SideFile file(int format) {
        return database.sideFile(KIND, format);
    }

    /** Makes everything durable, and pins it together with its saved index, for another member. */
    public TransferCopy beginTransfer() {
        backend.forceCommit();
        return database.beginTransfer(KIND);
    }

    /** The mark of the saved index that belongs to the database. */
    public long mark() {
        return isAvailable() ? database.mark() : SideFile.NO_MARK;
    }

    /** Sets the mark. Each state that has it also has all entries applied so far. */
    public void setMark(long mark) {
        backend.flush();
        backend.rewriteRevisions(write -> write.setMark(mark));
    }

    /**
     * The unit from which the saved index derives its sizes and intervals: the bytes between two
     * checkpoints, at most 64 MiB.
     */
    public long unitBytes() {
        return unitBytes;
    }

    /** The work to index all revisions that were read at the start or flushed since, in bytes. */
    public long replayCost() {
        return replayCost.get();
    }

    /** Adds to {@link #replayCost}. */
    public void count(long revisions, long bytes) {
        long cost = revisions * REVISION_BYTES + bytes;
        long before = replayCost.getAndAdd(cost);
        long step = Math.max(1, unitBytes / 8);
        if (before / step != (before + cost) / step) {
            wakeUp.run();
        }
    }

    /** Sets a callback that runs, on any thread, when {@link #replayCost} has grown noticeably. */
    public void onGrowth(Runnable callback) {
        wakeUp = callback;
    }
}
