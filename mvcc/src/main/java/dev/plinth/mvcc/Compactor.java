package dev.plinth.mvcc;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.codec.Crc32c;
import dev.plinth.mvcc.codec.KeyValueView;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.mvcc.index.IndexReader;
import dev.plinth.mvcc.index.NewestRevisions;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.ByteView;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.Scan;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.pagestore.error.DatabaseException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/**
 * Deletes the outdated revisions of keys after {@link KeyValueStore#compact} has accepted a
 * compaction. Handles one compaction at a time, in small steps, so that it never blocks the apply
 * thread for longer than one step. One background thread drives it.
 *
 * <p>A compaction first goes through the index, a few leaves at a time with the apply lock held,
 * and removes outdated revisions. Then it goes through the key bucket, with one page-store
 * transaction per step. It deletes the entries that the index no longer contains and hashes the
 * entries that it sees. The last step also records in the same transaction that the compaction is
 * finished. After a crash in between, the database only says that it was accepted, and the next
 * start resumes it.
 *
 * <p>A compaction skips damaged pages, or the file would grow for ever. Those may keep outdated
 * puts, so from there on it keeps all tombstones: without them, deleted keys would return if the
 * index were built from the file. Such a compaction fails for its caller, and does not count as
 * finished.
 *
 * <p>The same thread saves the index, because {@link SavedIndex} and a compaction must take turns.
 */
public final class Compactor {
    private static final int LEAVES_PER_STEP = 8;

    /**
     * About a millisecond of work, which is how long a request may have to wait for this core. A
     * larger batch is divided into such steps, and its pause with it.
     */
    private static final int ENTRIES_PER_STEP_MAX = 250;

    /**
     * A step also ends after this many bytes of values, because it hashes them and may have to move
     * them.
     */
    private static final int BYTES_PER_STEP_MAX = 1 << 20;

    /** Is told about each compaction, on the compactor's thread. It must return quickly. */
    public interface Observer {
        /** The deletion of the history up to this revision begins. */
        default void begun(long revision) {}

        /**
         * The history is deleted.
         *
         * @param hash of the entries that the compaction has seen
         * @param isHashKept whether it has seen all of them, so that members can compare the hash
         */
        default void finished(HashResult hash, boolean isHashKept) {}
    }

    /** One accepted compaction, and how far it has come. */
    private static final class Job {
        private final long revision;

        /** Revision of the compaction before this one; -1 if there was none. */
        private final long previous;

        /** False after a restart: entries that were deleted before are missing in the hash. */
        private final boolean keepHash;

        private final CompletableFuture<Void> done = new CompletableFuture<>();
        private final Crc32c crc = new Crc32c();
        private final Scan scan = new Scan();

        /** Where to continue in the index; null once it is done. */
        private byte @Nullable [] nextKey = new byte[0];

        /** Where to continue in the key bucket; null until the index is done. */
        private byte @Nullable [] nextRevision;

        /** For the scan of the key bucket, when the index is done. */
        private final NewestRevisions newest;

        /** Whether the compacted index still has revisions up to {@link #revision}. */
        private boolean keepsAnything;

        /** Whether the deletion has begun. From then on, no {@link HeldRevision} can delay it. */
        private boolean hasBegun;

        /** The first damaged page that the scan has met. */
        private DatabaseException.@Nullable Corrupted damage;

        /** Whether a damaged page has ended the last batch. */
        private boolean isAtDamage;

        Job(long revision, long previous, boolean keepHash) {
            this.revision = revision;
            this.previous = previous;
            this.keepHash = keepHash;
            this.newest = new NewestRevisions(revision);
            crc.update("key".getBytes(US_ASCII)); // the bucket's name, as in etcd
        }
    }

    private final KeyValueStore store;

    /** The revisions that responses in progress still read. */
    private final HeldRevisions held;

    private final int batchLimit;
    private final long pauseNanos;
    private final ArrayDeque<Job> jobs = new ArrayDeque<>();
    private final List<CompletableFuture<Void>> awaitedSaves = new ArrayList<>();
    private final KeyValueView pair = new KeyValueView();
    private final ByteView key = new ByteView();
    private final ByteView value = new ByteView();
    private long notBeforeNanos;
    private boolean isPausing;

    /** Whether the last compaction has left entries behind, which others do not hash. */
    private boolean hasLeftovers;

    /** Null while the store is being replaced or closed. */
    private @Nullable SavedIndex saved;

    private final LongAdder deletedEntries = new LongAdder();
    private volatile Runnable wakeUp = () -> {};
    private volatile Observer observer = new Observer() {};

    Compactor(KeyValueStore store, HeldRevisions held, StoreOptions options) {
        this.store = store;
        this.held = held;
        this.batchLimit = Math.min(options.compactionBatchLimit(), ENTRIES_PER_STEP_MAX);
        double share = (double) batchLimit / options.compactionBatchLimit();
        this.pauseNanos = (long) (share * options.compactionPauseNanos());
    }

    /** Sets a callback that runs, on any thread, when there is work. */
    public void onWork(Runnable wakeUp) {
        this.wakeUp = wakeUp;
        held.onRelease(wakeUp);
    }

    /** Replaces the observer. Any thread. */
    public void observe(Observer next) {
        observer = next;
    }

    /** Number of revisions deleted from the database since the start. Any thread. */
    public long deletedEntries() {
        return deletedEntries.sum();
    }

    /** The pause between two steps. */
    public long pauseNanos() {
        return pauseNanos;
    }

    /** Whether the next step processes the index, not the database. */
    public boolean isIndexNext() {
        synchronized (jobs) {
            Job next = jobs.peek();
            return next != null && next.nextKey != null;
        }
    }

    /** Adds a compaction. The result completes when its data is deleted. */
    CompletionStage<Void> schedule(long revision, long previous, boolean keepHash) {
        Job job = new Job(revision, previous, keepHash);
        synchronized (jobs) {
            jobs.add(job);
        }
        wakeUp.run();
        return job.done.minimalCompletionStage();
    }

    /** Completes when the data of all compactions so far is deleted. */
    CompletionStage<Void> barrier() {
        synchronized (jobs) {
            Job last = jobs.peekLast();
            return last == null
                    ? CompletableFuture.completedStage(null)
                    : last.done.minimalCompletionStage();
        }
    }

    /**
     * Forgets all jobs and saves nothing any more. Call this before the store, its file or its
     * leases are replaced. Waits for a running step.
     */
    public synchronized void clear() {
        synchronized (jobs) {
            jobs.forEach(job -> job.done.cancel(false));
            jobs.clear();
        }
        isPausing = false;
        if (saved != null) {
            saved.close();
            saved = null;
        }
    }

    /** Call this when the store has a new state. */
    synchronized void use(RestoredState restored) {
        saved = restored.saved();
        restored.published().backend().indexSupport().onGrowth(() -> wakeUp.run());
        wakeUp.run();
    }

    /** Does one step of saving the index, if one is due. {@link #doWork} includes this. */
    public synchronized boolean saveIndexStep() {
        if (saved == null || isInIndex() || !saved.hasWork() || backend().damage() != null) {
            return false;
        }
        try {
            if (saved.step(store) && !awaitedSaves.isEmpty() && !saved.hasWork()) {
                backend().forceCommit();
                awaitedSaves.forEach(done -> done.complete(null));
                awaitedSaves.clear();
            }
        } catch (DatabaseException.Corrupted e) {
            // No revision may be deleted before this save has ended.
            backend().stopWriting(e);
        }
        return true;
    }

    /**
     * Saves the index soon, so that the next start need not read a page that is known to be
     * damaged. The result completes once that is durable, if ever.
     */
    public synchronized CompletionStage<Void> saveIndexSoon() {
        if (saved != null) {
            saved.saveSoon();
            wakeUp.run();
        }
        CompletableFuture<Void> done = new CompletableFuture<>();
        awaitedSaves.add(done);
        return done.minimalCompletionStage();
    }

    private Backend backend() {
        return store.published().backend();
    }

    /** Saves the index if that shortens the next start. Call this after the last entry. */
    public synchronized void saveIndexForStart() {
        if (saved != null
                && !isInIndex()
                && saved.isWorthSavingAtStop()
                && backend().damage() == null) {
            boolean isDone = false;
            while (!isDone) {
                isDone = saved.step(store);
            }
        }
    }

    /** Whether a compaction is part of the way through the index, which must not be saved then. */
    private boolean isInIndex() {
        synchronized (jobs) {
            Job job = jobs.peek();
            return job != null && job.hasBegun && job.nextKey != null;
        }
    }

    /**
     * Does one step if one is due.
     *
     * @param nowNanos the monotonic time
     * @return the amount of work done. 0 if there was nothing to do, if the pause between steps is
     *     not over, or if a response in progress still needs the data
     * @throws dev.plinth.pagestore.error.DatabaseException if the database cannot be written; the
     *     member must stop
     */
    public synchronized int doWork(long nowNanos) {
        Job job;
        long newestRevision;
        synchronized (jobs) {
            job = jobs.peekFirst();
            newestRevision = jobs.isEmpty() ? -1 : jobs.getLast().revision;
        }
        held.endOverdue(newestRevision, nowNanos);
        if (saveIndexStep()) {
            return 1;
        }
        if (job == null || (isPausing && nowNanos - notBeforeNanos < 0)) {
            return 0;
        }
        if (!job.hasBegun && !held.beginDeletion(job.revision)) {
            return 0;
        }
        if (!job.hasBegun) {
            observer.begun(job.revision);
        }
        job.hasBegun = true;
        isPausing = false;
        notBeforeNanos = nowNanos + pauseNanos;
        try {
            step(job);
        } catch (DatabaseException.Corrupted e) {
            // The next compaction begins at the first entry again.
            job.damage = e;
            finish(job);
        }
        return 1;
    }

    private void step(Job job) {
        if (job.nextKey != null) {
            // Without a pause, the next step would get the lock before the waiting thread is awake.
            isPausing = compactIndex(job);
        } else if (scanStep(job)) {
            finish(job);
        } else {
            isPausing = true;
        }
    }

    /** Processes a few leaves. Returns whether another thread had to wait for that. */
    private boolean compactIndex(Job job) {
        PublishedState now = store.published();
        boolean isInTheWay;
        now.backend().beginMaintenance();
        try {
            // The index may contain a part of the entry that has failed.
            now.backend().requireUndamaged();
            byte[] next = job.nextKey;
            for (int i = 0; next != null && i < LEAVES_PER_STEP; i++) {
                next = now.index().compact(next, job.revision);
            }
            job.nextKey = next;
            store.publishIndex();
            isInTheWay = now.backend().isApplyLockAwaited();
        } finally {
            now.backend().endMaintenance();
        }
        if (job.nextKey == null) {
            startScan(job, now.backend());
        }
        return isInTheWay;
    }

    private void startScan(Job job, Backend backend) {
        job.nextRevision = new byte[RevisionKey.PUT_BYTES];
        Objects.requireNonNull(saved).compacted();
        // The data to delete must be in the page store, and so must the record that this compaction
        // was accepted.
        backend.flush();
        // Until this is unpinned, the memory of the published state is not reused.
        int ticket = backend.epochs().pin();
        try {
            PublishedState pinned = store.published();
            job.keepsAnything = pinned.index().newReader().knowsUpTo(pinned.root(), job.revision);
        } finally {
            backend.epochs().unpin(ticket);
        }
    }

    /** Processes one batch. Returns whether it was the last one. */
    private boolean scanStep(Job job) {
        Backend backend = store.published().backend();
        boolean[] last = {false};
        backend.rewriteRevisions(write -> {
            int ticket = backend.epochs().pin();
            try {
                last[0] = scanBatch(job, write, store.published());
            } finally {
                backend.epochs().unpin(ticket);
            }
            if (last[0] && job.damage == null) {
                Bucket meta = Objects.requireNonNull(write.bucket(SchemaBucket.META.nameBytes()));
                meta.put(
                        MetaKeys.finishedCompactRevision(),
                        RevisionKey.encode(job.revision, 0, false));
            }
        });
        return job.isAtDamage ? !skipDamage(job, backend) : last[0];
    }

    /** Moves to the next entry that can be read. Returns false if there is none. */
    private static boolean skipDamage(Job job, Backend backend) {
        job.isAtDamage = false;
        try (ReadTransaction read = backend.flushedRead()) {
            Bucket bucket = Objects.requireNonNull(read.bucket(SchemaBucket.KEY.nameBytes()));
            byte[] from = Objects.requireNonNull(job.nextRevision);
            Cursor cursor = bucket.cursor();
            byte[] next = cursor.seekIntact(from) ? cursor.keyBytes() : null;
            job.nextRevision = next;
            return next != null && !Arrays.equals(next, from);
        }
    }

    /**
     * Moves to a key, or to the next entry for null. Returns false at the end and at a damaged
     * page.
     */
    private static boolean move(Job job, Cursor cursor, byte @Nullable [] to) {
        try {
            return to == null ? cursor.next() : cursor.seek(to);
        } catch (DatabaseException.Corrupted e) {
            job.damage = Objects.requireNonNullElse(job.damage, e);
            job.isAtDamage = true;
            return false;
        }
    }

    /** Returns whether no entries of the compaction are left after this batch. */
    private boolean scanBatch(Job job, WriteTransaction write, PublishedState pinned) {
        Bucket bucket = Objects.requireNonNull(write.bucket(SchemaBucket.KEY.nameBytes()));
        IndexReader index = pinned.index().newReader();
        Cursor cursor = job.scan.cursor(bucket);
        byte[] from = Objects.requireNonNull(job.nextRevision);
        boolean more = move(job, cursor, from);
        long bytes = 0;
        for (int i = 0; i < batchLimit && bytes < BYTES_PER_STEP_MAX; i++) {
            if (!more) {
                return true;
            }
            cursor.key(key);
            cursor.value(value);
            RevisionKey.check(key.segment(), key.offset(), key.length());
            long main = RevisionKey.main(key.segment(), key.offset());
            if (main > job.revision) {
                return true;
            }
            int sub = RevisionKey.sub(key.segment(), key.offset());
            pair.wrap(value.segment(), value.offset(), value.length());
            boolean known = index.contains(pinned.root(), pair.key(), main, sub, job.newest);
            hash(job, main, known);
            bytes += value.length();
            job.nextRevision = RevisionKey.encode(main, sub + 1, false);
            boolean isGuard =
                    job.damage != null
                            && RevisionKey.isTombstone(key.segment(), key.offset(), key.length());
            if (!known && !isGuard) {
                cursor.delete();
                deletedEntries.increment();
            }
            more = move(job, cursor, null);
        }
        return !more;
    }

    /**
     * Adds the entry to the hash if HashKV at this revision would include it. Up to the previous
     * compaction's revision, obsolete entries do not count, except that all count if nothing is
     * left, as in etcd. Tombstones at exactly that revision never count, because some etcd releases
     * delete them and others do not.
     */
    private void hash(Job job, long main, boolean known) {
        boolean tombstone = RevisionKey.isTombstone(key.segment(), key.offset(), key.length());
        boolean skipped =
                (main <= job.previous && job.keepsAnything && !known)
                        || (main == job.previous && tombstone);
        if (!skipped) {
            job.crc.update(key.segment(), key.offset(), key.length());
            job.crc.update(value.segment(), value.offset(), value.length());
        }
    }

    private void finish(Job job) {
        job.scan.close();
        DatabaseException.Corrupted damage = job.damage;
        boolean isHashKept = job.keepHash && damage == null && !hasLeftovers;
        if (isHashKept) {
            store.keepCompactionHash(job.revision, job.previous, job.crc.value());
        }
        if (damage == null) {
            long hash = Integer.toUnsignedLong((int) job.crc.value());
            observer.finished(
                    new HashResult(hash, job.previous, job.revision, store.currentRevision()),
                    isHashKept);
        }
        synchronized (jobs) {
            jobs.remove(job);
        }
        hasLeftovers = damage != null;
        if (damage == null) {
            job.done.complete(null);
        } else {
            job.done.completeExceptionally(damage);
        }
    }
}
