package dev.plinth.mvcc.backend;

import dev.plinth.pagestore.OnlineShrink;
import java.util.concurrent.Semaphore;

/**
 * Shrinks the file of a backend while it is in use, by means of {@link OnlineShrink}. Any thread,
 * but only one at a time.
 *
 * <p>A step is a short page-store transaction, like a flush. So a flush waits for at most one step,
 * and puts do not wait at all, because they go to the write buffer. Pages that a step has freed are
 * only reusable after a checkpoint has made the step durable. So this makes checkpoints in between,
 * even if only the arrangement of pages has changed. The file is truncated once neither of its two
 * meta pages needs the end.
 */
final class OnlineDefragmentation {
    /** Limits how long a flush has to wait. */
    private static final int PAGES_PER_STEP = 32;

    /**
     * Limits how much the file can grow before it shrinks, and how much a checkpoint has to write.
     */
    private static final int PAGES_PER_CHECKPOINT = 1024;

    /**
     * How many passes in a row may fail to shrink the file before we stop. Moved pages are only
     * released once neither meta page needs their old location, and readers may be about to finish.
     * But if a long reader keeps the old pages in use, moving would continue forever and free
     * nothing.
     */
    private static final int IDLE_PASSES = 5;

    /** A file system may pass a truncation on to the device, where the log then waits for it. */
    static final long CUT_BYTES_MAX = 1 << 20;

    private final Backend backend;
    private final OnlineShrink shrink;
    private final Semaphore turn = new Semaphore(1);
    private volatile boolean isStopped;

    OnlineDefragmentation(Backend backend, OnlineShrink shrink) {
        this.backend = backend;
        this.shrink = shrink;
    }

    /** Returns when nothing more can be released; false if {@link #stop} was called earlier. */
    boolean run(Runnable betweenSteps) {
        turn.acquireUninterruptibly();
        try {
            long sinceCheckpoint = 0;
            int idlePasses = 0;
            long smallest = Long.MAX_VALUE;
            if (!isStopped) {
                backend.flush();
            }
            while (!isStopped && idlePasses < IDLE_PASSES) {
                shrink.search(); // takes long in a large file, so flushes must not wait for it
                OnlineShrink.Step step =
                        backend.flusher().rearrange(() -> shrink.step(PAGES_PER_STEP));
                sinceCheckpoint += step.movedPages();
                var _ = backend.flusher().writeBehind();
                betweenSteps.run();
                Paced.betweenSteps();
                if (step.endsPass()) {
                    long size = backend.sizeBytes();
                    idlePasses = size < smallest ? 0 : idlePasses + 1;
                    smallest = Math.min(smallest, size);
                }
                if (step.endsPass() || sinceCheckpoint >= PAGES_PER_CHECKPOINT) {
                    // An empty transaction: a checkpoint without a new one would write no meta
                    // page.
                    backend.rewriteRevisions(_ -> {});
                    backend.flusher().checkpoint();
                    sinceCheckpoint = 0;
                }
            }
            // The steps may have freed much more than they truncated.
            boolean isCut = true;
            while (isCut && !isStopped) {
                isCut = shrink.truncate();
                betweenSteps.run();
            }
            return !isStopped;
        } finally {
            turn.release();
        }
    }

    /** Makes {@link #run} end after its current step, and waits for that. */
    void stop() {
        isStopped = true;
        turn.acquireUninterruptibly();
        turn.release();
    }
}
