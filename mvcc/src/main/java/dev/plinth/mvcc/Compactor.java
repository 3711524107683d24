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
 * <p>A compaction first goes through the key index, which maps keys to their revisions, and removes
 * outdated revisions. It does a few leaves at a time, holding the <em>apply lock</em>, which keeps
 * writes out. Then it scans the database's bucket {@code key}, which has an entry for each change,
 * with one page-store transaction per step. It deletes the entries that the index no longer
 * contains and hashes the entries that it sees. The last step also records in the same transaction
 * that the compaction is finished. After a crash in between, the database only says that it was
 * accepted, and the next start resumes it.
 *
 * <p>A compaction skips damaged pages, or the file would grow for ever. A skipped page may contain
 * outdated puts, so from there on the compaction keeps all tombstones (the entries for deletions):
 * without them, deleted keys would return if the index were built from the file. Such a compaction
 * fails for its caller, and does not count as finished.
 *
 * <p>The same thread saves the index to a file ({@link SavedIndex}), because a compaction must not
 * change the index during a save.
 */
public final class Compactor {
    private static final int LEAVES_PER_STEP = 8;

    /**
     * About a millisecond of work, which is how long a request may have to wait for the compactor's
     * CPU. If the options ask for larger batches, each is divided into steps of this size, and the
     * pause per batch is divided among these steps.
     */
    private static final int ENTRIES_PER_STEP_MAX = 250;

    /**
     * A step also ends after this many bytes of values, because it hashes them and may have to move
     * them.
     */
    private static final int BYTES_PER_STEP_MAX = 1 << 20;

    /**
     * An observer is told about each compaction, on the compactor's thread. It must return quickly.
     */
    public interface Observer {
        /** Called when the deletion of the history up to this revision begins. */
        default void begun(long revision) {}

        /**
         * Called when the history is deleted.
         *
         * @param hash the hash of the entries that the compaction has seen
         * @param isHashKept whether the store keeps the hash for comparison with other members. It
         *     does so only if the compaction has seen the same entries as theirs
         */
        default void finished(HashResult hash, boolean isHashKept) {}
    }

    /** One accepted compaction, and how far it has come. */
    private static final class Job {
        private final long revision;

        /** Revision of the compaction before this one; -1 if there was none. */
        private final long previousCompactRevision;

        /**
         * False for a compaction that resumes after a restart: its hash lacks the entries that it
         * deleted before.
         */
        private final boolean mayKeepHash;

        private final CompletableFuture<Void> done = new CompletableFuture<>();
        private final Crc32c crc = new Crc32c();
        private final Scan scan = new Scan();

        /** Where to continue in the index; null once it is done. */
        private byte @Nullable [] nextIndexKey = new byte[0];

        /** Where to continue in the key bucket; null until the index is done. */
        private byte @Nullable [] nextBucketKey;

        /** A cache for the index lookups that the scan of the key bucket makes. */
        private final NewestRevisions lookupCache;

        /** Whether the compaction keeps any revision up to {@link #revision}. */
        private boolean indexKeepsOldRevisions;

        /**
         * Whether the deletion has begun. From then on, a response that still reads an old revision
         * cannot delay it.
         */
        private boolean hasBegun;

        /** The first damaged page that the scan has met. */
        private DatabaseException.@Nullable Corrupted damage;

        /** Whether a damaged page has ended the last batch. */
        private boolean isAtDamage;

        Job(long revision, long previousCompactRevision, boolean mayKeepHash) {
            this.revision = revision;
            this.previousCompactRevision = previousCompactRevision;
            this.mayKeepHash = mayKeepHash;
            this.lookupCache = new NewestRevisions(revision);
            crc.update("key".getBytes(US_ASCII)); // the bucket's name, as in etcd
        }
    }

    private final KeyValueStore store;

    /** The revisions that responses in progress still read. */
    private final HeldRevisions heldRevisions;

    private final int entriesPerStep;
    private final long pauseNanos;
    private final ArrayDeque<Job> jobs = new ArrayDeque<>();

    /** The results of {@link #saveIndexSoon} that are not complete yet. */
    private final List<CompletableFuture<Void>> awaitedSaves = new ArrayList<>();

    private final KeyValueView pair = new KeyValueView();
    private final ByteView key = new ByteView();
    private final ByteView value = new ByteView();
    private long notBeforeNanos;
    private boolean isPausing;

    /**
     * Whether the last compaction met damage. It then left entries that other members have deleted,
     * so the next hash cannot be compared with theirs.
     */
    private boolean hasSkippedDamage;

    /** Saves the index to its file; null while the store is being replaced or closed. */
    private @Nullable SavedIndex savedIndex;

    private final LongAdder deletedEntries = new LongAdder();
    private volatile Runnable wakeUp = () -> {};
    private volatile Observer observer = new Observer() {};

    Compactor(KeyValueStore store, HeldRevisions heldRevisions, StoreOptions options) {
        this.store = store;
        this.heldRevisions = heldRevisions;
        this.entriesPerStep = Math.min(options.compactionBatchLimit(), ENTRIES_PER_STEP_MAX);
        double share = (double) entriesPerStep / options.compactionBatchLimit();
        this.pauseNanos = (long) (share * options.compactionPauseNanos());
    }

    /** Sets a callback that runs, on any thread, when there is work. */
    public void onWork(Runnable wakeUp) {
        this.wakeUp = wakeUp;
        heldRevisions.onRelease(wakeUp);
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
            return next != null && next.nextIndexKey != null;
        }
    }

    /**
     * Adds a compaction. The result completes when its data is deleted.
     *
     * @param previousCompactRevision the revision of the compaction before it; -1 if there was none
     * @param mayKeepHash false if it resumes after a restart, so that its hash is incomplete
     */
    CompletionStage<Void> schedule(
            long revision, long previousCompactRevision, boolean mayKeepHash) {
        Job job = new Job(revision, previousCompactRevision, mayKeepHash);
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
     * Cancels all compactions, and stops saving the index. Call this before the store, its file or
     * its leases are replaced. Waits for a running step.
     */
    public synchronized void clear() {
        synchronized (jobs) {
            jobs.forEach(job -> job.done.cancel(false));
            jobs.clear();
        }
        isPausing = false;
        if (savedIndex != null) {
            savedIndex.close();
            savedIndex = null;
        }
    }

    /** Switches to the saved index of a state that the store has just read from its database. */
    synchronized void useSavedIndexOf(RestoredState restored) {
        savedIndex = restored.savedIndex();
        restored.published().backend().indexSupport().onGrowth(() -> wakeUp.run());
        wakeUp.run();
    }

    /**
     * Does one step of saving the index if one is due, and returns whether it did. {@link #doWork}
     * includes this.
     */
    public synchronized boolean saveIndexStep() {
        if (savedIndex == null
                || isCompactingIndex()
                || !savedIndex.hasWork()
                || backend().damage() != null) {
            return false;
        }
        try {
            // step returns true when the save has ended. If another save is already due, the
            // callers of saveIndexSoon wait for that one too.
            if (savedIndex.step(store) && !awaitedSaves.isEmpty() && !savedIndex.hasWork()) {
                backend().forceCommit();
                awaitedSaves.forEach(done -> done.complete(null));
                awaitedSaves.clear();
            }
        } catch (DatabaseException.Corrupted e) {
            // A compaction may only delete revisions once the index is saved. The save has failed,
            // so stop all writing.
            backend().stopWriting(e);
        }
        return true;
    }

    /**
     * Saves the index soon. The next start then loads the index instead of rebuilding it, and so
     * need not read a page that is known to be damaged. The result completes once the save is
     * durable. If no save is possible, it never completes.
     */
    public synchronized CompletionStage<Void> saveIndexSoon() {
        if (savedIndex != null) {
            savedIndex.saveSoon();
            wakeUp.run();
        }
        CompletableFuture<Void> done = new CompletableFuture<>();
        awaitedSaves.add(done);
        return done.minimalCompletionStage();
    }

    private Backend backend() {
        return store.published().backend();
    }

    /**
     * Saves the index if that shortens the next start. Call this at a stop, after the last log
     * entry is applied.
     */
    public synchronized void saveIndexForStart() {
        if (savedIndex != null
                && !isCompactingIndex()
                && savedIndex.isWorthSavingAtStop()
                && backend().damage() == null) {
            boolean isDone = false;
            while (!isDone) {
                isDone = savedIndex.step(store);
            }
        }
    }

    /** Whether a compaction is part of the way through the index, which must not be saved then. */
    private boolean isCompactingIndex() {
        synchronized (jobs) {
            Job job = jobs.peek();
            return job != null && job.hasBegun && job.nextIndexKey != null;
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
        long lastJobRevision;
        synchronized (jobs) {
            job = jobs.peekFirst();
            lastJobRevision = jobs.isEmpty() ? -1 : jobs.getLast().revision;
        }
        heldRevisions.endOverdue(lastJobRevision, nowNanos);
        if (saveIndexStep()) {
            return 1;
        }
        if (job == null || (isPausing && nowNanos - notBeforeNanos < 0)) {
            return 0;
        }
        if (!job.hasBegun && !heldRevisions.tryBeginDeletion(job.revision)) {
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
            // Give up this compaction. The next one begins at the first entry again.
            job.damage = e;
            finish(job);
        }
        return 1;
    }

    private void step(Job job) {
        if (job.nextIndexKey != null) {
            // Pause if a thread waits for the apply lock. Otherwise, the next step would take the
            // lock again before that thread is awake.
            isPausing = compactIndex(job);
        } else if (job.nextBucketKey == null) {
            startScan(job, backend());
        } else if (scanStep(job)) {
            finish(job);
        } else {
            isPausing = true;
        }
    }

    /** Processes a few leaves. Returns whether another thread had to wait for that. */
    private boolean compactIndex(Job job) {
        PublishedState state = store.published();
        boolean hasDelayedOthers;
        state.backend().beginMaintenance(); // takes the apply lock
        try {
            // If damage has made a log entry fail, the index may contain some of its changes, which
            // must not be published.
            state.backend().requireUndamaged();
            byte[] next = job.nextIndexKey;
            for (int i = 0; next != null && i < LEAVES_PER_STEP; i++) {
                next = state.index().compactLeaf(next, job.revision);
            }
            job.nextIndexKey = next;
            store.publishIndex();
            hasDelayedOthers = state.backend().isApplyLockAwaited();
        } finally {
            state.backend().endMaintenance();
        }
        if (job.nextIndexKey == null) {
            // Make a save due, because the saved index still has the removed revisions.
            Objects.requireNonNull(savedIndex).onIndexCompacted();
        }
        return hasDelayedOthers;
    }

    private void startScan(Job job, Backend backend) {
        // The data to delete must be in the page store, and so must the record that this compaction
        // was accepted.
        backend.flush();
        job.nextBucketKey = new byte[RevisionKey.PUT_BYTES]; // all zeros: before the first entry
        // Until this is unpinned, the memory of the published state is not reused.
        int ticket = backend.epochs().pin();
        try {
            PublishedState pinned = store.published();
            job.indexKeepsOldRevisions =
                    pinned.index().hasRemovedDeletionAt(job.revision)
                            || pinned.index()
                                    .newReader()
                                    .hasAnyRevisionUpTo(pinned.root(), job.revision);
        } finally {
            backend.epochs().unpin(ticket);
        }
    }

    /** Processes one batch. Returns whether it was the last one. */
    private boolean scanStep(Job job) {
        Backend backend = store.published().backend();
        boolean[] isLastBatch = {false};
        backend.rewriteRevisions(write -> {
            int ticket = backend.epochs().pin();
            try {
                isLastBatch[0] = scanBatch(job, write, store.published());
            } finally {
                backend.epochs().unpin(ticket);
            }
            if (isLastBatch[0] && job.damage == null) {
                Bucket meta = Objects.requireNonNull(write.bucket(SchemaBucket.META.nameBytes()));
                meta.put(
                        MetaKeys.finishedCompactRevision(),
                        RevisionKey.encode(job.revision, /* sub= */ 0, /* tombstone= */ false));
            }
        });
        // If damage has ended the batch, the scan goes on unless no readable entry follows.
        return job.isAtDamage ? !skipDamage(job, backend) : isLastBatch[0];
    }

    /**
     * Sets the job's position to the next entry that can be read. Returns false if there is none
     * after the present position.
     */
    private static boolean skipDamage(Job job, Backend backend) {
        job.isAtDamage = false;
        try (ReadTransaction read = backend.flushedRead()) {
            Bucket bucket = Objects.requireNonNull(read.bucket(SchemaBucket.KEY.nameBytes()));
            byte[] from = Objects.requireNonNull(job.nextBucketKey);
            Cursor cursor = bucket.cursor();
            byte[] next = cursor.seekIntact(from) ? cursor.keyBytes() : null;
            job.nextBucketKey = next;
            return next != null && !Arrays.equals(next, from);
        }
    }

    /**
     * Moves the cursor to the key {@code to}, or to the next entry if that is null. Returns false
     * at the end, and at a damaged page, which it notes in the job.
     */
    private static boolean seekOrNext(Job job, Cursor cursor, byte @Nullable [] to) {
        try {
            return to == null ? cursor.next() : cursor.seek(to);
        } catch (DatabaseException.Corrupted e) {
            job.damage = Objects.requireNonNullElse(job.damage, e);
            job.isAtDamage = true;
            return false;
        }
    }

    /**
     * Hashes the next entries, and deletes those that the index no longer has. Returns true if the
     * scan has reached its end or a damaged page.
     */
    private boolean scanBatch(Job job, WriteTransaction write, PublishedState pinned) {
        Bucket bucket = Objects.requireNonNull(write.bucket(SchemaBucket.KEY.nameBytes()));
        IndexReader index = pinned.index().newReader();
        Cursor cursor = job.scan.cursor(bucket);
        byte[] from = Objects.requireNonNull(job.nextBucketKey);
        boolean more = seekOrNext(job, cursor, from);
        long bytes = 0;
        for (int i = 0; i < entriesPerStep && bytes < BYTES_PER_STEP_MAX; i++) {
            if (!more) {
                return true;
            }
            cursor.key(key);
            cursor.value(value);
            RevisionKey.check(key.segment(), key.offset(), key.length());
            long mainRevision = RevisionKey.main(key.segment(), key.offset());
            if (mainRevision > job.revision) {
                return true;
            }
            int sub = RevisionKey.sub(key.segment(), key.offset());
            pair.wrap(value.segment(), value.offset(), value.length());
            boolean isInIndex =
                    index.containsRevision(
                            pinned.root(), pair.key(), mainRevision, sub, job.lookupCache);
            addEntryToHash(job, mainRevision, isInIndex);
            bytes += value.length();
            job.nextBucketKey = RevisionKey.encode(mainRevision, sub + 1, /* tombstone= */ false);
            // A watcher may begin at the compaction's revision, and must get its deletions.
            boolean isKeptTombstone =
                    (job.damage != null || mainRevision == job.revision)
                            && RevisionKey.isTombstone(key.segment(), key.offset(), key.length());
            if (!isInIndex && !isKeptTombstone) {
                cursor.delete();
                deletedEntries.increment();
            }
            more = seekOrNext(job, cursor, /* to= */ null);
        }
        return !more;
    }

    /**
     * Adds the current entry to the hash if HashKV at the job's revision would include it. Two
     * kinds of entries are left out:
     *
     * <ul>
     *   <li>Entries up to the previous compaction's revision that the index no longer has. As in
     *       etcd, this rule only applies if the index keeps some revision up to the job's.
     *   <li>Tombstones at exactly the previous compaction's revision, because some etcd releases
     *       delete them and others do not.
     * </ul>
     */
    private void addEntryToHash(Job job, long mainRevision, boolean isInIndex) {
        boolean tombstone = RevisionKey.isTombstone(key.segment(), key.offset(), key.length());
        boolean skipped =
                (mainRevision <= job.previousCompactRevision
                                && job.indexKeepsOldRevisions
                                && !isInIndex)
                        || (mainRevision == job.previousCompactRevision && tombstone);
        if (!skipped) {
            job.crc.update(key.segment(), key.offset(), key.length());
            job.crc.update(value.segment(), value.offset(), value.length());
        }
    }

    private void finish(Job job) {
        job.scan.close();
        DatabaseException.Corrupted damage = job.damage;
        boolean isHashKept = job.mayKeepHash && damage == null && !hasSkippedDamage;
        if (isHashKept) {
            store.keepCompactionHash(job.revision, job.previousCompactRevision, job.crc.value());
        }
        if (damage == null) {
            long hash = Integer.toUnsignedLong((int) job.crc.value());
            observer.finished(
                    new HashResult(
                            hash,
                            job.previousCompactRevision,
                            job.revision,
                            store.currentRevision()),
                    isHashKept);
        }
        synchronized (jobs) {
            jobs.remove(job);
        }
        hasSkippedDamage = damage != null;
        if (damage == null) {
            job.done.complete(null);
        } else {
            job.done.completeExceptionally(damage);
        }
    }
}
