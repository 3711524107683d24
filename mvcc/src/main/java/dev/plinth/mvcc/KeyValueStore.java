package dev.plinth.mvcc;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.Generation;
import dev.plinth.mvcc.backend.MetaKeys;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.buffer.Changes;
import dev.plinth.mvcc.buffer.RevisionSegment;
import dev.plinth.mvcc.codec.RevisionKey;
import dev.plinth.mvcc.error.MvccException;
import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.quota.NamespaceQuotas;
import dev.plinth.mvcc.usage.PrefixLevels;
import dev.plinth.mvcc.usage.Usage;
import dev.plinth.mvcc.watch.PreviousPairs;
import dev.plinth.mvcc.watch.WatchHub;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.error.NotCachedException;
import dev.plinth.walio.io.Check;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * etcd's multi-version key-value store, on top of a {@link Backend}.
 *
 * <p>Only the apply loop, which applies raft's committed entries, may call {@link #write}, {@link
 * #compact} and {@link #restore}. {@link #compactor()} belongs to a background thread. Any thread
 * may call the other methods.
 *
 * <p>The newest state is a single immutable object, {@code published}, which a write transaction
 * replaces when it ends. A reader first pins an epoch, so that the writer does not reuse the memory
 * and pages that the reader can see. Then it loads {@code published}, and finds keys in that
 * state's index. Their values are in the write buffer or, after a flush, in the page store (the
 * database file). A compaction increases {@code compactRevision} before it deletes anything.
 * Readers load that field last, so they never look for data that is being deleted.
 */
public final class KeyValueStore implements PreviousPairs, AutoCloseable {
    private static final long CLOSE_WAIT_SECONDS = 10;

    private final StoreOptions options;
    private final Lessor lessor;
    private final HeldRevisions heldRevisions;
    private final Compactor compactor;
    private final CompactionHashes compactionHashes = new CompactionHashes();
    private final WatchHub watchHub;
    private final PreviousPairs previousPairs = new PreviousPairReader(this::read);
    private final PreviousPairs cachedPreviousPairs = new PreviousPairReader(this::readCached);
    private final NamespaceQuotas quotas = new NamespaceQuotas();
    private final WriteView writeView;

    /** The states that {@link #restore} has replaced, and whose indexes may still have readers. */
    private final List<PublishedState> replacedStates = new ArrayList<>();

    private volatile PublishedState published;
    private volatile long compactRevision;
    private volatile boolean isClosed;

    private KeyValueStore(RestoredState restored, Lessor lessor, StoreOptions options) {
        this.options = options;
        this.lessor = lessor;
        this.published = restored.published();
        this.compactRevision = restored.compactRevision();
        this.writeView = new WriteView(this, lessor, quotas, published);
        this.heldRevisions = new HeldRevisions(compactRevision);
        this.compactor = new Compactor(this, heldRevisions, options);
        this.watchHub = new WatchHub(new StoreHistory(this), published.revision());
    }

    /** Reads the quotas on key prefixes from the current state, and counts their usage. */
    private void restoreQuotas() {
        try (ReadView view = read()) {
            quotas.restore(view.liveKeys());
            quotas.published(view.revision());
        }
    }

    /**
     * Opens the store. Loads or rebuilds the index, attaches keys to their leases, counts usage for
     * quotas, and resumes an interrupted compaction. The lessor must already be recovered from the
     * same backend.
     *
     * @throws StoreCorruptedException if the database contains something that etcd never writes
     */
    public static KeyValueStore open(Backend backend, Lessor lessor, StoreOptions options) {
        RestoredState restored = RestoredState.from(backend, lessor, options);
        KeyValueStore store = new KeyValueStore(restored, lessor, options);
        store.compactor.useSavedIndexOf(restored);
        store.restoreQuotas();
        store.resumeCompaction(restored);
        return store;
    }

    private void resumeCompaction(RestoredState restored) {
        if (restored.compactRevision() > restored.finishedCompactRevision()) {
            compactor.schedule(
                    restored.compactRevision(),
                    restored.finishedCompactRevision(),
                    /* mayKeepHash= */ false);
        }
    }

    /** The current revision; 1 for an empty store. */
    public long currentRevision() {
        return published.revision();
    }

    /**
     * Revision of the last accepted compaction; -1 if there was none. Reads below it are rejected.
     */
    public long compactRevision() {
        return compactRevision;
    }

    /** Opens a view of the current state. */
    public ReadView read() {
        return read(/* heldRevision= */ Long.MAX_VALUE);
    }

    /**
     * Opens a view of the current state for a thread that must not wait for the disk. Its reads
     * throw {@link NotCachedException} if they need a page that is not in memory.
     */
    public ReadView readCached() {
        return read(/* heldRevision= */ Long.MAX_VALUE, /* mayWait= */ false);
    }

    /**
     * Keeps a revision readable for a response that is sent in several parts, even if the revision
     * is compacted meanwhile. Close the result soon, because it keeps compactions from deleting
     * that history.
     *
     * @param revision a revision that the caller has read in a view that is still open
     * @return null if it was compacted in the meantime; then start reading again
     */
    public @Nullable HeldRevision hold(long revision) {
        return heldRevisions.hold(this, revision);
    }

    /**
     * Opens a view of the current state in which history is readable from {@code heldRevision} on,
     * even if it was compacted. {@link Long#MAX_VALUE} means that no revision is held.
     */
    ReadView read(long heldRevision) {
        return read(heldRevision, /* mayWait= */ true);
    }

    private ReadView read(long heldRevision, boolean mayWait) {
        while (true) {
            Backend backend = published.backend();
            int pinTicket = backend.epochs().pin();
            if (isClosed) {
                backend.epochs().unpin(pinTicket);
                throw new DatabaseException.NotOpen();
            }
            PublishedState state = published;
            if (!isSame(state.backend(), backend)) {
                // A snapshot has replaced the backend between the two loads.
                backend.epochs().unpin(pinTicket);
                continue;
            }
            ReadView view = view(state, pinTicket, heldRevision, mayWait);
            if (compactRevision <= state.revision() || heldRevision < Long.MAX_VALUE) {
                return view;
            }
            // Since we loaded the state, a compaction has passed its revision. A read of the
            // current state must not fail as compacted, so load the newer state.
            view.close();
        }
    }

    /**
     * Throws if the store is closed. Pin an epoch first, so that the index is not freed after this
     * check.
     */
    void requireOpen() {
        if (isClosed) {
            throw new DatabaseException.NotOpen();
        }
    }

    /**
     * Opens a view of a state that {@link #restore} has replaced. The caller must already have that
     * state pinned, so that it is still open.
     */
    ReadView readReplaced(PublishedState old, long heldRevision) {
        return view(old, old.backend().epochs().pin(), heldRevision, /* mayWait= */ true);
    }

    private ReadView view(PublishedState state, int pinTicket, long heldRevision, boolean mayWait) {
        Backend backend = state.backend();
        // Load the write buffer before the page store's state (the generation). In the other order,
        // a flush between the two loads could leave a revision in neither of them.
        RevisionSegment[] segments = backend.revisions().segments();
        Generation generation = backend.generation();
        return new PinnedView(
                this,
                backend.epochs(),
                pinTicket,
                new RangeReader(
                        state.index().newReader(), new ValueLocator(segments, generation, mayWait)),
                state.root(),
                state.revision(),
                Math.min(compactRevision, heldRevision));
    }

    @SuppressWarnings("ReferenceEquality")
    static boolean isSame(Backend a, Backend b) {
        return a == b;
    }

    /** Starts a write transaction. It must end before the next one starts. */
    public WriteView write() {
        writeView.begin(published.revision(), compactRevision);
        return writeView;
    }

    /** Deletes keys one after another, in one write transaction. */
    public void deleteAll(List<byte[]> keys) {
        try (WriteView txn = write()) {
            keys.forEach(key -> txn.deleteRange(key, /* end= */ null));
            txn.end();
        }
    }

    /** Makes the result of a write transaction visible to readers, quotas and watchers. */
    void publish(long revision, Changes changes) {
        PublishedState old = published;
        publish(new PublishedState(old.backend(), old.index(), old.index().publish(), revision));
        quotas.published(revision);
        watchHub.committed(revision, changes);
    }

    /**
     * Publishes a change of the index that has no new revision. Call this with the apply lock held.
     */
    void publishIndex() {
        PublishedState old = published;
        publish(
                new PublishedState(
                        old.backend(), old.index(), old.index().publish(), old.revision()));
    }

    private void publish(PublishedState next) {
        published = next;
        // Begin a new epoch, and let the index reuse its replaced nodes once the readers of earlier
        // epochs are gone.
        next.index().retireReplacedNodes(next.backend().epochs().advance());
    }

    PublishedState published() {
        return published;
    }

    /**
     * Accepts a compaction: reads below {@code revision} are rejected from now on. {@link
     * #compactor()} deletes the data later, in steps.
     *
     * @return completes when the data is deleted, for requests with {@code physical} set
     * @throws MvccException if the revision is in the future, or is not above that of the last
     *     compaction
     */
    public CompletionStage<Void> compact(long revision) {
        if (revision <= compactRevision) {
            throw MvccException.Reason.COMPACTED.exception();
        }
        PublishedState state = published;
        if (revision > state.revision()) {
            throw MvccException.Reason.FUTURE_REVISION.exception();
        }
        Backend backend = state.backend();
        long previous = compactRevision;
        backend.beginMaintenance(); // takes the lock that changes of the backend need
        try {
            backend.put(
                    SchemaBucket.META,
                    MetaKeys.scheduledCompactRevision(),
                    RevisionKey.encode(revision, /* sub= */ 0, /* tombstone= */ false));
        } finally {
            backend.endMaintenance();
        }
        compactRevision = revision;
        // Jobs run one after another, so the previous one will be complete when this one starts.
        return compactor.schedule(revision, previous, /* mayKeepHash= */ true);
    }

    /** Completes when the data of all compactions accepted so far is deleted. */
    public CompletionStage<Void> compactionBarrier() {
        return compactor.barrier();
    }

    /** Returns the compactor, which deletes the data of accepted compactions in small steps. */
    public Compactor compactor() {
        return compactor;
    }

    /**
     * Computes etcd's HashKV: a CRC-32C over the key bucket as of a revision. Revision 0 means the
     * current one, and a negative revision gives the hash of no keys. This scans the whole bucket,
     * so do not call it in the apply loop.
     *
     * @throws MvccException compacted or future revision
     */
    public HashResult hashKv(long revision) {
        return new KvHasher(this, compactionHashes).hash(revision);
    }

    /**
     * CRC-32C over the whole backend (Maintenance.Hash), as an unsigned 32-bit number. Do not call
     * this in the apply loop.
     */
    public long hash() {
        return published.backend().hash();
    }

    /**
     * Measures the space that live keys and history take per key prefix, at the current revision.
     * This scans the whole key bucket, so do not call it in the apply loop.
     *
     * @param limit how many prefixes to name at most
     * @throws MvccException compacted, if the scan takes so long that a compaction stops waiting
     *     for it
     */
    public Usage usage(PrefixLevels levels, int limit) {
        return StoreUsage.measure(this, levels, limit);
    }

    /** The hashes from recent compactions, newest revision first; at most ten. */
    public List<HashResult> compactionHashes() {
        return compactionHashes.newestFirst(currentRevision());
    }

    void keepCompactionHash(long revision, long previousCompactRevision, long hash) {
        compactionHashes.add(revision, previousCompactRevision, hash);
    }

    // The next three methods serve watchers that ask for prev_kv: the pair that the key had just
    // before the change at modRevision.

    @Override
    public byte[] withPrevious(byte[] event, byte[] key, long modRevision) {
        return previousPairs.withPrevious(event, key, modRevision);
    }

    @Override
    public int sizeWithPrevious(byte[] event, byte[] key, long modRevision) {
        return previousPairs.sizeWithPrevious(event, key, modRevision);
    }

    @Override
    public byte @Nullable [] withPrevious(
            byte[] event, byte[] key, long modRevision, int addedBytesMax) {
        return previousPairs.withPrevious(event, key, modRevision, addedBytesMax);
    }

    /** Looks up previous pairs as this store does, but in the views of {@link #readCached}. */
    public PreviousPairs cachedPreviousPairs() {
        return cachedPreviousPairs;
    }

    public WatchHub watchHub() {
        return watchHub;
    }

    /** The quotas on key prefixes and their usage. */
    public NamespaceQuotas quotas() {
        return quotas;
    }

    public Lessor lessor() {
        return lessor;
    }

    /**
     * Switches to another backend, after a snapshot from the leader. Watchers stay and catch up.
     * The lessor must already be recovered from the new backend. Afterwards, call {@link
     * #awaitReplaced} and then close the old backend.
     */
    public void restore(Backend backend) {
        compactor.clear();
        compactionHashes.clear();
        RestoredState restored = RestoredState.from(backend, lessor, options);
        Check.that(
                restored.compactRevision() >= compactRevision,
                "the new state is compacted up to revision %d, this one up to %d",
                restored.compactRevision(),
                compactRevision);
        PublishedState old = published;
        heldRevisions.beforeStateReplaced(old, restored.compactRevision());
        // Set this before publishing the new state, because no one may read its incomplete history.
        compactRevision = restored.compactRevision();
        published = restored.published();
        writeView.switchTo(published);
        restoreQuotas();
        old.backend().epochs().advance();
        synchronized (replacedStates) {
            replacedStates.add(old);
        }
        closeUnusedIndexes();
        watchHub.restored(published.revision());
        compactor.useSavedIndexOf(restored);
        resumeCompaction(restored);
    }

    /**
     * Frees the states that {@link #restore} has replaced. First waits until no response reads from
     * them, which takes a few minutes at most. Do not call this on the compactor's thread.
     */
    public void awaitReplaced() throws InterruptedException {
        heldRevisions.awaitReadersOfReplacedStates();
        closeUnusedIndexes();
    }

    /** Frees the indexes of replaced states that no one reads any more. */
    private void closeUnusedIndexes() {
        synchronized (replacedStates) {
            replacedStates.removeIf(old -> {
                boolean hasNoReaders = !old.backend().epochs().hasPins();
                if (hasNoReaders) {
                    old.index().close();
                }
                return hasNoReaders;
            });
        }
    }

    /** Native memory used by the index, in bytes. */
    public long indexMemoryBytes() {
        return published.index().reservedBytes();
    }

    /**
     * The part of {@link #indexMemoryBytes} that holds keys and revisions. Replaced nodes do not
     * count, because they are reused once their last reader is gone. Threads other than the apply
     * thread may see a slightly outdated value.
     */
    public long indexUsedBytes() {
        return published.index().liveBytes();
    }

    /**
     * Stops a running compaction; it resumes the next time the store opens. Refuses new views, and
     * waits for the open ones, but gives up if none of them closes for ten seconds. Does not close
     * the backend.
     */
    @Override
    public void close() {
        closeWithin(CLOSE_WAIT_SECONDS);
    }

    boolean isClosed() {
        return isClosed;
    }

    void closeWithin(long seconds) {
        isClosed = true;
        compactor.clear();
        heldRevisions.endAll();
        var _ = published.backend().epochs().awaitUnpinned(seconds, TimeUnit.SECONDS);
        closeUnusedIndexes();
        published.index().close();
    }
}
