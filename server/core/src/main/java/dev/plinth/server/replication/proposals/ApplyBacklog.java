package dev.plinth.server.replication.proposals;

import dev.plinth.raft.Entry;
import dev.plinth.raft.Message;
import dev.plinth.raft.RawNode;
import dev.plinth.server.memory.MemoryQuota;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/**
 * Limits the size of the entries that are in the log, and not yet both applied and stored. They
 * must stay in memory, however slow the disk, the followers or the apply loop are.
 *
 * <p>On a leader, its own proposals and forwarded ones each have half of the limit, so that neither
 * can keep the others out. A follower at the limit drops append messages, and the leader sends them
 * again. The last admitted entry or message may take the backlog beyond the limit.
 *
 * <p>Only for the raft loop. It costs one addition per entry.
 */
public final class ApplyBacklog {
    /** The heap that an entry takes besides its data. */
    private static final int ENTRY_OVERHEAD_BYTES = 128;

    /**
     * Entries that were appended together. Their bytes count until the last one is applied and
     * stored.
     */
    private static final class Batch {
        long lastIndex;
        long bytes;

        /** The part of {@code bytes} that this member has proposed itself. */
        long ownBytes;
    }

    private final RawNode node;
    private final MemoryQuota quota;
    private final Deque<Batch> batches = new ArrayDeque<>();

    /** Batch objects that wait to be reused. */
    private final Deque<Batch> unused = new ArrayDeque<>();

    private long bytes;
    private long ownBytes;
    private volatile long publishedBytes;

    /**
     * The size of the entries from peers that were admitted, but that raft has not passed to the
     * log writer yet.
     */
    private long arrivingBytes;

    /**
     * @param initialEntries the entries in the log at the start
     */
    public ApplyBacklog(RawNode node, List<Entry> initialEntries, MemoryQuota quota) {
        this.node = node;
        this.quota = quota;
        List<Entry> unapplied =
                initialEntries.stream()
                        .filter(entry -> entry.index() > node.appliedIndex())
                        .toList();
        if (!unapplied.isEmpty()) {
            add(unapplied.getLast().index(), heapBytesOf(unapplied), /* ownBatchBytes= */ 0);
        }
    }

    /** How many bytes this member may propose now; not positive if its proposals must wait. */
    public long roomBytes() {
        forgetFinished();
        long bytesMax = quota.limitBytes();
        return Math.min(bytesMax / 2 - ownBytes, bytesMax - bytes - arrivingBytes);
    }

    /** Whether there is room for a forwarded proposal. If so, its size is counted from now on. */
    public boolean tryAdmitProposal(Message proposal) {
        forgetFinished();
        if (bytes - ownBytes + arrivingBytes >= quota.limitBytes() / 2) {
            return false;
        }
        arrivingBytes += heapBytesOf(proposal.entries());
        return true;
    }

    /** Whether there is room for a leader's append. If so, its size is counted from now on. */
    public boolean tryAdmitAppend(Message append) {
        forgetFinished();
        if (bytes + arrivingBytes >= quota.limitBytes()
                && !append.entries().isEmpty()
                && canShrink()) {
            return false;
        }
        arrivingBytes += heapBytesOf(append.entries());
        return true;
    }

    /**
     * Whether applying and storing can shrink the backlog. If not, appends must be accepted beyond
     * the limit, because only they can commit the backlog or replace it.
     */
    private boolean canShrink() {
        return finishedIndex() < node.committedIndex();
    }

    private long finishedIndex() {
        return Math.min(node.appliedIndex(), node.storedIndex());
    }

    /**
     * The size of the entries that are committed, but not stored here. It costs one step for each
     * batch.
     */
    public long committedUnstoredBytes() {
        forgetFinished();
        long sum = 0;
        for (Batch batch : batches) {
            if (batch.lastIndex > node.storedIndex() && batch.lastIndex <= node.committedIndex()) {
                sum += batch.bytes;
            }
        }
        return sum;
    }

    /** Counts the entries in a message that raft has passed to the log writer. */
    public void onStorageAppend(Message storageAppend) {
        List<Entry> entries = storageAppend.entries();
        if (storageAppend.snapshot() != null) {
            // A snapshot replaces all entries.
            forgetFrom(1);
        }
        if (!entries.isEmpty()) {
            forgetFrom(entries.getFirst().index());
            long added = heapBytesOf(entries);
            // What did not arrive from peers is this member's own.
            add(entries.getLast().index(), added, Math.max(0, added - arrivingBytes));
            arrivingBytes = 0;
        }
    }

    /**
     * Stops counting the admitted entries that raft has dropped, and reports the backlog's size to
     * a shared quota. Call this when raft has no more output: an entry that it has not appended by
     * then is dropped.
     */
    public void turnEnded() {
        arrivingBytes = 0;
        forgetFinished();
        if (quota.isShared() && publishedBytes != bytes) {
            publishedBytes = bytes;
            quota.refresh();
        }
    }

    /**
     * The backlog's size after the last turn. It is only updated if other stores share the memory.
     * Any thread.
     */
    public long publishedBytes() {
        return publishedBytes;
    }

    private void add(long lastIndex, long batchBytes, long ownBatchBytes) {
        Batch batch = unused.isEmpty() ? new Batch() : unused.pop();
        batch.lastIndex = lastIndex;
        batch.bytes = batchBytes;
        batch.ownBytes = ownBatchBytes;
        batches.addLast(batch);
        bytes += batchBytes;
        ownBytes += ownBatchBytes;
    }

    private void subtract(Batch batch) {
        bytes -= batch.bytes;
        ownBytes -= batch.ownBytes;
        unused.push(batch);
    }

    private void forgetFinished() {
        while (!batches.isEmpty() && batches.getFirst().lastIndex <= finishedIndex()) {
            subtract(batches.removeFirst());
        }
    }

    /**
     * Forgets the entries from this index on, because they are overwritten. The batch in which they
     * begin is shortened, but keeps its full size in bytes.
     */
    private void forgetFrom(long index) {
        Batch cut = null;
        while (!batches.isEmpty() && batches.getLast().lastIndex >= index) {
            cut = batches.removeLast();
            subtract(cut);
        }
        if (cut != null) {
            add(index - 1, cut.bytes, cut.ownBytes);
        }
    }

    private static long heapBytesOf(List<Entry> entries) {
        return bytesOf(entries) + (long) ENTRY_OVERHEAD_BYTES * entries.size();
    }

    public static long bytesOf(List<Entry> entries) {
        long sum = 0;
        for (int i = 0; i < entries.size(); i++) {
            sum += entries.get(i).dataLength();
        }
        return sum;
    }
}
