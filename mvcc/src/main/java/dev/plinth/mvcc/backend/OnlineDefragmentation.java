package dev.plinth.mvcc.backend;

import dev.plinth.pagestore.OnlineShrink;
import java.util.concurrent.Semaphore;

/**
 * Shrinks the file of a backend while it is in use, by means of {@link OnlineShrink}. A
 * <em>pass</em> searches for pages to move, and then moves them toward the start of the file in
 * small <em>steps</em>. Any thread may run it, but only one at a time.
 *
 * <p>A step is a short page-store transaction, like a flush of the write buffer. So a flush waits
 * for at most one step, and puts do not wait at all, because they go to the write buffer. Pages
 * that a step has freed are only reusable after a checkpoint has made the step durable. So this
 * class makes checkpoints between steps, even if no data has changed. The file has two meta pages,
 * which describe its last two durable states. The file is truncated once neither state uses the
 * pages at its end.
 */
final class OnlineDefragmentation {
    /** Limits how long a flush has to wait. */
    private static final int PAGES_PER_STEP = 32;

    /**
     * Limits how much the file can grow before it shrinks, and how much a checkpoint has to write.
     */
    private static final int PAGES_PER_CHECKPOINT = 1024;

    /**
     * How many passes in a row may fail to shrink the file before we stop. A few such passes are
     * normal: the old location of a moved page is only released once no meta page and no reader
     * needs it. But if a long reader keeps the old pages in use, moving would continue forever and
     * free nothing.
     */
    private static final int PASSES_WITHOUT_GAIN_MAX = 5;

    /**
     * The most to truncate at a time. A file system may pass a truncation on to the device, and the
     * write-ahead log's syncs then wait for it.
     */
    static final long TRUNCATE_BYTES_MAX = 1 << 20;

    private final Backend backend;
    private final OnlineShrink shrink;
    private final Semaphore runPermit = new Semaphore(1);
    private volatile boolean isStopped;

    OnlineDefragmentation(Backend backend, OnlineShrink shrink) {
        this.backend = backend;
        this.shrink = shrink;
    }

    /**
     * Shrinks the file until nothing more can be released. Returns false if {@link #stop} has ended
     * it early.
     */
    boolean run(Runnable betweenSteps) {
        runPermit.acquireUninterruptibly();
        try {
            long pagesSinceCheckpoint = 0;
            int passesWithoutGain = 0;
            long smallestBytes = Long.MAX_VALUE;
            if (!isStopped) {
                backend.flush();
            }
            while (!isStopped && passesWithoutGain < PASSES_WITHOUT_GAIN_MAX) {
                shrink.search(); // takes long in a large file, so flushes must not wait for it
                OnlineShrink.Step step =
                        backend.flusher().commitPageMoves(() -> shrink.step(PAGES_PER_STEP));
                pagesSinceCheckpoint += step.movedPages();
                // Write some moved pages to the device now, so that the checkpoint has less to do.
                var _ = backend.flusher().writeBehind();
                betweenSteps.run();
                Paced.betweenSteps(); // may pause, so that other threads get the core
                if (step.endsPass()) {
                    long size = backend.sizeBytes();
                    passesWithoutGain = size < smallestBytes ? 0 : passesWithoutGain + 1;
                    smallestBytes = Math.min(smallestBytes, size);
                }
                if (step.endsPass() || pagesSinceCheckpoint >= PAGES_PER_CHECKPOINT) {
                    // Commit an empty transaction, because a checkpoint only writes a meta page
                    // after a new transaction.
                    backend.rewriteRevisions(_ -> {});
                    backend.flusher().checkpoint();
                    pagesSinceCheckpoint = 0;
                }
            }
            // The steps may have freed much more than they truncated.
            boolean hasTruncated = true;
            while (hasTruncated && !isStopped) {
                hasTruncated = shrink.truncate();
                betweenSteps.run();
            }
            return !isStopped;
        } finally {
            runPermit.release();
        }
    }

    /** Makes {@link #run} end after its current step, and waits for that. */
    void stop() {
        isStopped = true;
        runPermit.acquireUninterruptibly();
        runPermit.release();
    }
}
