package dev.plinth.raft;

import dev.plinth.raft.encoding.U64;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A node's complete raft log: the stored entries, followed by the unstable ones, which the storage
 * has not confirmed yet. Tracks how much is committed, how much was returned to the application for
 * applying, and how much is applied.
 *
 * <p>Always: {@code applied <= applying <= committed <= lastIndex}.
 */
final class RaftLog {
    private final RaftStorage storage;
    private final UnstableLog unstable;
    private final NodeLogger logger;
    private final long applyingSizeMax;
    private long committed;

    /** The highest index that was returned for applying. */
    private long applying;

    private long applied;

    /** Encoded size of the entries that were returned for applying, and are not applied yet. */
    private long applyingSize;

    /** Whether no more entries are returned until some are applied. */
    private boolean applyingPaused;

    RaftLog(RaftStorage storage, long applyingSizeMax, NodeLogger logger) {
        this.storage = storage;
        this.logger = logger;
        this.applyingSizeMax = applyingSizeMax;
        this.unstable = new UnstableLog(storage.lastIndex() + 1, logger);
        committed = storage.firstIndex() - 1;
        applying = committed;
        applied = committed;
    }

    UnstableLog unstable() {
        return unstable;
    }

    long committed() {
        return committed;
    }

    long applying() {
        return applying;
    }

    long applied() {
        return applied;
    }

    long applyingSizeMax() {
        return applyingSizeMax;
    }

    long firstIndex() {
        Snapshot snapshot = unstable.snapshot();
        return snapshot != null ? snapshot.index() + 1 : storage.firstIndex();
    }

    long lastIndex() {
        return unstable.isEmpty() ? storage.lastIndex() : unstable.lastIndex();
    }

    /** The last entry that is on stable storage. */
    long storedIndex() {
        return unstable.offset() - 1;
    }

    long lastTerm() {
        return termOfRecentEntry(lastIndex());
    }

    /**
     * Returns the term of an entry that is so close to the end that it cannot have been compacted.
     * It is a fatal error if the entry does not exist.
     */
    long termOfRecentEntry(long index) {
        try {
            return term(index);
        } catch (StorageException e) {
            throw logger.fatal("unexpected error when getting the last term (%s)", e.reason());
        }
    }

    /**
     * Term of an entry, or of the position right before the first one.
     *
     * @throws StorageException if the entry was compacted or does not exist yet
     */
    long term(long index) throws StorageException {
        if (unstable.knowsTerm(index)) {
            return unstable.term(index);
        }
        if (U64.lt(index + 1, firstIndex())) {
            throw new StorageException(StorageException.Reason.COMPACTED);
        }
        if (U64.gt(index, lastIndex())) {
            throw new StorageException(StorageException.Reason.UNAVAILABLE);
        }
        return storage.term(index);
    }

    /** Term of an entry; 0 if it is unknown. */
    long termOrZero(long index) {
        try {
            return term(index);
        } catch (StorageException e) {
            return 0;
        }
    }

    boolean matchTerm(long index, long term) {
        try {
            // Check the end first, so that each new entry does not cost an exception.
            return U64.le(index, lastIndex()) && term(index) == term;
        } catch (StorageException e) {
            return false;
        }
    }

    /** Whether a log with this end contains everything that may have been committed here. */
    boolean isUpToDate(long theirLastTerm, long theirLastIndex) {
        long lastTerm = lastTerm();
        return U64.gt(theirLastTerm, lastTerm)
                || (theirLastTerm == lastTerm && U64.ge(theirLastIndex, lastIndex()));
    }

    // ---------------------------------------------------------------- reading

    /**
     * The entries from an index to the end, up to an encoded size. Empty if the index is after the
     * end.
     */
    List<Entry> entries(long from, long sizeMax) throws StorageException {
        long last = lastIndex();
        return U64.gt(from, last) ? List.of() : slice(from, last + 1, sizeMax);
    }

    /**
     * The entries in {@code [lo, hi)}, up to an encoded size, but at least one.
     *
     * @throws StorageException if they were compacted
     */
    List<Entry> slice(long lo, long hi, long sizeMax) throws StorageException {
        checkBounds(lo, hi);
        if (lo == hi) {
            return List.of();
        }
        // Reuse the list if the same range was the last one that was asked for.
        List<Entry> cached = unstable.cachedView(lo, hi);
        if (cached != null) {
            return EntryList.limitSize(cached, sizeMax);
        }
        long offset = unstable.offset(); // the index of the first unstable entry
        if (U64.ge(lo, offset)) {
            return EntryList.limitSize(unstable.slice(lo, hi), sizeMax);
        }
        long storedEnd = U64.min(hi, offset);
        List<Entry> stored = storedSlice(lo, storedEnd, sizeMax);
        // Nothing else was requested, or the size limit was reached.
        if (U64.le(hi, offset) || stored.size() < storedEnd - lo) {
            return stored;
        }
        long storedSize = EntryList.encodedSize(stored);
        if (U64.ge(storedSize, sizeMax)) {
            return stored;
        }
        long bytesLeft = sizeMax - storedSize;
        List<Entry> rest = EntryList.limitSize(unstable.slice(offset, hi), bytesLeft);
        // A limited list has at least one entry, even if that one is too large.
        if (rest.size() == 1 && U64.gt(rest.get(0).encodedSize(), bytesLeft)) {
            return stored;
        }
        return EntryList.concat(stored, rest);
    }

    private List<Entry> storedSlice(long lo, long hi, long sizeMax) throws StorageException {
        try {
            return storage.entries(lo, hi, sizeMax);
        } catch (StorageException e) {
            if (e.reason() == StorageException.Reason.COMPACTED) {
                throw e;
            }
            throw logger.fatal("entries[%d:%d) is unavailable from storage", lo, hi);
        }
    }

    private void checkBounds(long lo, long hi) throws StorageException {
        if (U64.gt(lo, hi)) {
            throw logger.fatal("invalid slice %d > %d", lo, hi);
        }
        long first = firstIndex();
        if (U64.lt(lo, first)) {
            throw new StorageException(StorageException.Reason.COMPACTED);
        }
        long last = lastIndex();
        if (U64.gt(hi, last + 1)) {
            throw logger.fatal("slice[%d,%d) out of bound [%d,%d]", lo, hi, first, last);
        }
    }

    Snapshot snapshot() throws StorageException {
        Snapshot pending = unstable.snapshot();
        return pending != null ? pending : storage.snapshot();
    }

    // ---------------------------------------------------------------- appending

    /** Appends to the end, or overwrites uncommitted entries. */
    void append(List<Entry> entries) {
        if (entries.isEmpty()) {
            return;
        }
        long after = entries.get(0).index() - 1;
        if (U64.lt(after, committed)) {
            throw logger.fatal("after(%d) is out of range [committed(%d)]", after, committed);
        }
        unstable.truncateAndAppend(entries);
    }

    /**
     * Appends a leader's entries if the entry before them exists here, then commits as far as the
     * leader has.
     *
     * <p>If all of these entries are here already, nothing is removed, not even later entries: an
     * old message must not remove what a newer one has added.
     *
     * @return whether the entry before them exists here
     */
    boolean maybeAppend(long prevIndex, long prevTerm, List<Entry> entries, long leaderCommit) {
        if (!matchTerm(prevIndex, prevTerm)) {
            return false;
        }
        long lastNew = prevIndex + entries.size();
        long conflict = findConflict(entries);
        if (conflict != 0) {
            if (U64.le(conflict, committed)) {
                throw logger.fatal(
                        "entry %d conflict with committed entry [committed(%d)]",
                        conflict, committed);
            }
            int matchingCount = (int) (conflict - prevIndex - 1);
            append(matchingCount == 0 ? entries : entries.subList(matchingCount, entries.size()));
        }
        commitTo(U64.min(leaderCommit, lastNew));
        return true;
    }

    /** Index of the first entry that is missing here or has another term; 0 if there is none. */
    long findConflict(List<Entry> entries) {
        for (int i = 0; i < entries.size(); i++) {
            Entry entry = entries.get(i);
            if (!matchTerm(entry.index(), entry.term())) {
                if (U64.le(entry.index(), lastIndex())) {
                    logger.info(
                            "found conflict at index %d [existing term: %d, conflicting term: %d]",
                            entry.index(), termOrZero(entry.index()), entry.term());
                }
                return entry.index();
            }
        }
        return 0;
    }

    /**
     * Given that another node's log has {@code term} at {@code index}, returns the highest index at
     * which that log and this one may match. Terms never decrease along a log, so entries with a
     * higher term cannot match. An entry whose term is unknown here might match.
     */
    long findConflictByTerm(long index, long term) {
        for (; index != 0; index--) {
            try {
                if (U64.le(term(index), term)) {
                    return index;
                }
            } catch (StorageException e) {
                // The storage may still know the term of a compacted entry. Otherwise, it returns
                // 0.
                if (U64.le(storage.olderTerm(index), term)) {
                    return index;
                }
            }
        }
        return 0;
    }

    // ---------------------------------------------------------------- committing and applying

    void commitTo(long index) {
        if (U64.ge(committed, index)) {
            return;
        }
        if (U64.gt(index, lastIndex())) {
            throw logger.fatal(
                    "tocommit(%d) is out of range [lastIndex(%d)]. Was the raft log corrupted,"
                            + " truncated, or lost?",
                    index, lastIndex());
        }
        committed = index;
    }

    /**
     * Commits up to an index that a quorum has stored, provided that its entry is from the leader's
     * own term. An older entry could still be overwritten (section 5.4.2 of the raft paper).
     *
     * @return whether the commit index increased
     */
    boolean maybeCommit(long index, long term) {
        if (U64.gt(index, committed) && matchTerm(index, term)) {
            commitTo(index);
            return true;
        }
        return false;
    }

    /** Commits the initial entries that a bootstrap created. */
    void bootstrapCommit(long index) {
        committed = index;
    }

    void loadCommitted(long index) {
        committed = index;
    }

    /** Records that entries up to an index, with this encoded size, are applied. */
    void appliedTo(long index, long size) {
        if (U64.gt(index, committed) || U64.lt(index, applied)) {
            throw logger.fatal(
                    "applied(%d) is out of range [prevApplied(%d), committed(%d)]",
                    index, applied, committed);
        }
        applied = index;
        applying = U64.max(applying, index);
        applyingSize = U64.gt(applyingSize, size) ? applyingSize - size : 0;
        applyingPaused = isApplyingFull();
    }

    /**
     * Whether the entries being applied have reached the size limit. If none are being applied,
     * there is always room, so a limit of 0 means one entry at a time. (With that limit, etcd stops
     * applying after the first entry.)
     */
    private boolean isApplyingFull() {
        return applyingSize != 0 && U64.ge(applyingSize, applyingSizeMax);
    }

    /**
     * The highest committed index that may be returned for applying. Without {@code allowUnstable},
     * only entries on this member's disk count.
     */
    long maxAppliableIndex(boolean allowUnstable) {
        return allowUnstable ? committed : U64.min(committed, unstable.offset() - 1);
    }

    /** Whether there are committed entries to return. A snapshot must be stored before them. */
    boolean hasNextCommitted(boolean allowUnstable) {
        return !applyingPaused
                && !unstable.hasSnapshot()
                && U64.lt(applying, maxAppliableIndex(allowUnstable));
    }

    /**
     * The committed entries to return for applying now. Entries that are already being applied
     * count towards the size limit.
     */
    List<Entry> nextCommitted(boolean allowUnstable) {
        if (!hasNextCommitted(allowUnstable)) {
            return List.of();
        }
        long hi = maxAppliableIndex(allowUnstable) + 1;
        try {
            return slice(applying + 1, hi, applyingSizeMax - applyingSize);
        } catch (StorageException e) {
            throw logger.fatal("unexpected error when getting unapplied entries (%s)", e.reason());
        }
    }

    /**
     * Marks entries up to an index as being applied. Further entries have to wait if the size limit
     * is reached now, or if committed entries were left out because the next one did not fit.
     */
    void acceptApplying(long index, long size, boolean allowUnstable) {
        if (U64.lt(committed, index)) {
            throw logger.fatal(
                    "applying(%d) is out of range [prevApplying(%d), committed(%d)]",
                    index, applying, committed);
        }
        applying = index;
        applyingSize += size;
        applyingPaused = isApplyingFull() || U64.lt(index, maxAppliableIndex(allowUnstable));
    }

    // ---------------------------------------------------------------- stored entries

    void stableTo(long index, long term) {
        unstable.stableTo(index, term);
    }

    void restore(Snapshot snapshot) {
        logger.info(
                "log [%s] starts to restore snapshot [index: %d, term: %d]",
                this, snapshot.index(), snapshot.term());
        committed = snapshot.index();
        unstable.restore(snapshot);
    }

    @Nullable Snapshot nextUnstableSnapshot() {
        return unstable.nextSnapshot();
    }

    @Override
    public String toString() {
        return NodeLogger.format(
                "committed=%d, applied=%d, applying=%d, unstable.offset=%d,"
                        + " unstable.offsetInProgress=%d, len(unstable.Entries)=%d",
                committed,
                applied,
                applying,
                unstable.offset(),
                unstable.offsetInProgress(),
                unstable.count());
    }
}
