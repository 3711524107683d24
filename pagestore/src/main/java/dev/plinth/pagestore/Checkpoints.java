package dev.plinth.pagestore;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.file.MetaMarks;
import dev.plinth.pagestore.file.PageFile;
import dev.plinth.pagestore.file.Trailer;
import dev.plinth.pagestore.options.Durability;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/**
 * Makes the committed states of a {@link Database} durable while its writer continues. A state is
 * the version of the database that one commit has created. This class also begins reads and copies
 * of the durable state, and truncates the file. Any thread may call it, but only the writer may
 * call {@link #truncate}.
 *
 * <p>With {@link Durability#AT_CHECKPOINT}, a commit writes its pages to the file without a sync,
 * and then publishes its state with a volatile write. A reader of that state sees the pages through
 * the mapping, because on Linux, {@code pwrite} and a shared mapping use the same memory. The
 * kernel may write the pages to the disk at any time. That is harmless, because nothing on the disk
 * points to them yet.
 *
 * <p>{@link #checkpoint} makes the newest published state durable. The first sync covers all pages
 * of this state, since they were written before it was published. Then the checkpoint saves the
 * page checksums if the database keeps them, writes the state's meta page, and syncs again.
 * Meanwhile the writer continues. Two rules make this safe:
 *
 * <ul>
 *   <li><b>No one overwrites a page of the last durable state, or of the new one while its
 *       checkpoint runs.</b> Both are protected like open read transactions: the writer does not
 *       reuse pages that they can see. Pages that were allocated and freed since the last
 *       checkpoint are reusable immediately. So between checkpoints, the file grows at most by the
 *       size of the changes.
 *   <li><b>The new meta page must not overwrite the last one,</b> or a torn write would leave no
 *       valid one. The file has room for two. A meta page goes to the first place if its
 *       transaction id is even, and to the second if it is odd. In this mode, write transactions
 *       use only every second id. So if a state's id would select the occupied place, the
 *       checkpoint writes the unused next id instead. Other programs that open the file notice
 *       nothing unusual.
 * </ul>
 *
 * <p>After a crash at any moment, opening the file finds the last durable state or the new one by
 * the normal rule: the valid meta page with the larger id wins. This mode does not store the list
 * of free pages, because it would be outdated immediately.
 */
final class Checkpoints {
    private final Database database;
    private final PageFile pageFile;
    private final ReaderRegistry readers;
    private final MemorySegment metaPage;
    private final ReentrantLock checkpointLock = new ReentrantLock();

    /**
     * Held while a checkpoint selects its state, and while the file is truncated. Truncation must
     * know every state whose meta page is on the disk or about to be written. Take it after any
     * other lock.
     */
    private final Object fileEndLock = new Object();

    /**
     * Size in pages of the state being checkpointed, or 0. The file must not become shorter. After
     * a failed checkpoint this remains, since its meta page may be on the disk. Guarded by {@link
     * #fileEndLock}.
     */
    private long pagesOfPendingCheckpoint;

    /**
     * The durable state, and its slot in the {@link ReaderRegistry}, which keeps the writer from
     * reusing its pages. Null if the database makes no checkpoints, or is closed.
     */
    private volatile @Nullable DurableState durable;

    /**
     * Protects the state from before {@link #runWithoutCheckpoints} while that runs. If its commits
     * cannot be undone, this remains, so that closing the database can still make that state
     * durable.
     */
    private volatile @Nullable ReadTransaction beforeSteps;

    /** The innermost call of {@link #runWithoutCheckpoints} that is running. */
    private volatile @Nullable Steps runningSteps;

    /** Whether the database was closed with commits that are not durable. */
    private boolean hasLostCommits;

    private static final class DurableState {
        final CommittedState state;
        final long metaTxid;
        final int slot;

        DurableState(CommittedState state, long metaTxid, int slot) {
            this.state = state;
            this.metaTxid = metaTxid;
            this.slot = slot;
        }
    }

    Checkpoints(Database database, ReaderRegistry readers, MemorySegment metaPage) {
        this.database = database;
        this.pageFile = database.pageFile();
        this.readers = readers;
        this.metaPage = metaPage;
    }

    /** Protects the state found in the file. Unless this is called, there are no checkpoints. */
    void start(CommittedState found) {
        durable = new DurableState(found, found.txid(), readers.claim(found.txid()));
    }

    /**
     * A token for the durable state, to compare by identity: each checkpoint replaces it. Null
     * while no reader slot protects a durable state.
     */
    @Nullable Object durableStateToken() {
        return durable;
    }

    /** Whether a state needs no checkpoint. */
    boolean isDurable(CommittedState state) {
        DurableState current = durable;
        return current == null || current.state.txid() == state.txid();
    }

    /**
     * Begins reading the durable state, or the current one if the database makes no checkpoints.
     */
    ReadTransaction beginDurableRead() {
        DurableState current = durable;
        if (current == null) {
            return database.beginRead();
        }
        int slot = readers.claim(current.state.txid());
        // If a checkpoint has replaced the state meanwhile, its pages may be reused. Move the slot
        // to the new one.
        while (current != durable) {
            current = durable;
            if (current == null) { // the database is being closed, which waits for this slot
                readers.release(slot);
                throw new DatabaseException.NotOpen();
            }
            readers.setTxid(slot, current.state.txid());
        }
        return database.newReadTransaction(current.state, slot, /* owner= */ null);
    }

    /**
     * Prepares a copy for another machine: keeps the durable state's pages from being reused, and
     * opens the files beside the database that belong to that state.
     *
     * @param sideFileName names the caller's {@link Database#sideFile}, which is copied with the
     *     checksums
     */
    TransferCopy beginTransfer(String sideFileName) {
        checkpointLock.lock();
        try {
            ReadTransaction read = beginDurableRead();
            try {
                MetaMarks marks =
                        database.savesChecksums()
                                ? new MetaMarks(
                                        pageFile.savedSums().lastMark(), read.state().mark())
                                : MetaMarks.NONE;
                // Throw after an earlier failure: a failed checkpoint may have saved the checksums
                // of another state.
                database.requireNoFailure();
                return new TransferCopy(read, new Trailer(pageFile, marks, sideFileName));
            } catch (RuntimeException | Error e) {
                read.close();
                throw e;
            }
        } finally {
            checkpointLock.unlock();
        }
    }

    Checkpoint checkpoint() {
        checkpointLock.lock();
        try {
            DurableState last = durable;
            if (last == null) {
                if (hasLostCommits) {
                    database.requireNoFailure();
                }
                CommittedState current = database.state();
                return new Checkpoint(
                        current.txid(), current.txid(), /* advanced= */ false, /* syncNanos= */ 0);
            }
            database.requireNoFailure();
            ReadTransaction targetRead;
            synchronized (fileEndLock) {
                targetRead = database.beginRead();
                pagesOfPendingCheckpoint = targetRead.state().meta().highWaterMark();
            }
            return checkpointAfter(last, targetRead);
        } catch (IOException e) {
            throw database.fail("checkpoint", e);
        } catch (RuntimeException | Error e) {
            database.fail(e);
            throw e;
        } finally {
            checkpointLock.unlock();
        }
    }

    /**
     * Runs several commits while checkpoints wait. If they throw, their commits are undone. If that
     * is impossible, the database accepts no more writes, so that no checkpoint makes half of the
     * change durable.
     */
    void runWithoutCheckpoints(Runnable function) {
        checkpointLock.lock();
        try {
            if (database.acceptsWrites()) {
                run(function, beginSteps());
            } else {
                function.run(); // its first write throws the reason
            }
        } finally {
            checkpointLock.unlock();
        }
    }

    private Steps beginSteps() {
        synchronized (fileEndLock) {
            ReadTransaction read = database.beginRead();
            readers.clearOwnerThread(read.slot());
            Steps steps = new Steps(runningSteps, read);
            if (steps.outer == null) {
                beforeSteps = read;
            }
            runningSteps = steps;
            return steps;
        }
    }

    private void run(Runnable function, Steps steps) {
        try {
            function.run();
        } catch (Throwable e) {
            if (database.state().txid() != steps.before.id()) {
                database.undoOrFail(steps, e);
            }
            throw e;
        } finally {
            runningSteps = steps.outer;
            if (steps.outer != null) {
                steps.before.close();
            } else if (database.acceptsWrites()) {
                releaseStateBeforeSteps();
            }
        }
    }

    /** The innermost call of {@link #runWithoutCheckpoints}, on any thread; null if none runs. */
    @Nullable Steps runningSteps() {
        return runningSteps;
    }

    /** Whether this thread is inside {@link #runWithoutCheckpoints}. */
    boolean isInSteps() {
        return checkpointLock.isHeldByCurrentThread();
    }

    /** Makes the commits durable that came before failed steps. Does nothing if none failed. */
    void saveStateBeforeSteps() {
        checkpointLock.lock();
        try {
            ReadTransaction read = beforeSteps;
            DurableState last = durable;
            if (read != null && last != null) {
                beforeSteps = null;
                var _ = checkpointAfter(last, read);
            }
        } catch (IOException e) {
            throw database.fail("checkpoint", e);
        } finally {
            checkpointLock.unlock();
        }
    }

    private void releaseStateBeforeSteps() {
        ReadTransaction read = beforeSteps;
        if (read != null) {
            beforeSteps = null;
            read.close();
        }
    }

    /**
     * Sends a few unsynced pages to the device, to shorten the next checkpoint. Returns whether it
     * did.
     */
    boolean writeBehind() {
        // Exclude checkpoints. The kernel reports a failed write only once, so if this call got the
        // error, a concurrent checkpoint would wrongly succeed.
        if (!checkpointLock.tryLock()) {
            return false;
        }
        try {
            if (database.isStoppedByDamage() || durable == null) {
                return false; // no checkpoint will follow
            }
            database.requireNoFailure();
            return pageFile.writeBehind();
        } catch (IOException e) {
            throw database.fail("write", e);
        } finally {
            checkpointLock.unlock();
        }
    }

    /** Makes the state of a read transaction durable, and takes that transaction over. */
    private Checkpoint checkpointAfter(DurableState last, ReadTransaction targetRead)
            throws IOException {
        CommittedState target = targetRead.state();
        if (target.txid() <= last.state.txid()) {
            targetRead.close();
            liftTruncationLimit();
            return new Checkpoint(
                    target.txid(), last.metaTxid, /* advanced= */ false, /* syncNanos= */ 0);
        }
        boolean done = false;
        try {
            long start = database.commitWriter().nowNanos();
            pageFile.syncInPieces();
            // Choose an id whose meta page does not overwrite that of the last durable state.
            long metaTxid =
                    (target.txid() & 1) == (last.metaTxid & 1) ? target.txid() + 1 : target.txid();
            // The marks are hashes that tie the checksums and the caller's side file to the new
            // meta page.
            MetaMarks marks =
                    database.savesChecksums()
                            ? new MetaMarks(pageFile.savedSums().save(target.meta()), target.mark())
                            : MetaMarks.NONE;
            metaPage.fill((byte) 0);
            pageFile.writeMeta(
                    target.meta().withTxid(metaTxid), marks, metaPage, /* durable= */ true);
            long syncNanos = database.commitWriter().nowNanos() - start;
            // The reader slot that protected this state during the checkpoint now protects it as
            // the durable one.
            readers.clearOwnerThread(targetRead.slot());
            durable = new DurableState(target, metaTxid, targetRead.slot());
            readers.release(last.slot);
            done = true;
            liftTruncationLimit();
            return new Checkpoint(target.txid(), metaTxid, /* advanced= */ true, syncNanos);
        } finally {
            if (!done) {
                targetRead.close();
            }
        }
    }

    /**
     * Ends the limit that the checkpoint has set on truncation. Call this once its meta page is in
     * the file, where {@link PageFile#shrinkTo} can see it.
     */
    private void liftTruncationLimit() {
        synchronized (fileEndLock) {
            pagesOfPendingCheckpoint = 0;
        }
    }

    /**
     * Truncates the file, but keeps the pages of the state being checkpointed. Only the writer may
     * call this.
     */
    boolean truncate(long truncateBytesMax) throws IOException {
        synchronized (fileEndLock) {
            long end = Math.max(database.state().meta().highWaterMark(), pagesOfPendingCheckpoint);
            ReadTransaction read = beforeSteps;
            if (read != null) {
                end = Math.max(end, read.state().meta().highWaterMark());
            }
            return pageFile.shrinkTo(end, truncateBytesMax);
        }
    }

    /** Waits for a running checkpoint. Later ones find nothing to do. */
    void close() {
        checkpointLock.lock();
        try {
            releaseStateBeforeSteps();
            DurableState last = durable;
            if (last != null) {
                hasLostCommits = !isDurable(database.state());
                durable = null;
                readers.release(last.slot);
            }
        } finally {
            checkpointLock.unlock();
        }
    }
}
