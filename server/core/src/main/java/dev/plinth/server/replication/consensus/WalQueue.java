package dev.plinth.server.replication.consensus;

import dev.plinth.raft.Entry;
import dev.plinth.raft.HardState;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.agent.MpscQueue;
import dev.plinth.server.replication.proposals.ApplyBacklog;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The work that waits for the {@link WalWriter}, in order. Any thread may add to it, but only the
 * raft loop adds appends and hard states.
 *
 * <p>While a disk stalls, each put adds an append and a commit index. So once the queue is long,
 * these are merged into few large appends. Only their bytes then limit how long a stall can last,
 * and the leader gets one acknowledgement for each instead of thousands. A short queue takes no
 * lock.
 */
final class WalQueue {
    private static final int CAPACITY = 1 << 14;

    /** A working disk never lets the queue get this long. */
    static final int MERGE_FROM = 256;

    private static final long MERGED_BYTES_MAX = 1 << 20;

    private final MpscQueue<Object> queue = new MpscQueue<>(CAPACITY);

    /**
     * The append that follows all work in the queue, and still grows; null if there is none. Its
     * entries are in {@link #mergedEntries}. Written under the lock, and cleared only after the
     * append has entered the queue.
     */
    private volatile @Nullable Message merged;

    private List<Entry> mergedEntries = List.of();
    private long mergedBytes;

    void add(Object work) {
        if (merged == null && queue.size() < MERGE_FROM) {
            enqueue(work);
        } else {
            addToLongQueue(work);
        }
    }

    private synchronized void addToLongQueue(Object work) {
        Message open = merged;
        if (open != null && work instanceof HardState state && isSameTerm(open, state)) {
            merged = open.toBuilder().hardState(state).build();
        } else if (!(work instanceof Message append && isMergeable(append))) {
            endMerging();
            enqueue(work);
        } else if (open != null && continues(open, append)) {
            addEntries(append);
            merged = merge(open, append);
        } else {
            endMerging();
            mergedEntries = new ArrayList<>();
            addEntries(append);
            merged = append;
        }
    }

    private void addEntries(Message append) {
        mergedEntries.addAll(append.entries());
        mergedBytes += ApplyBacklog.bytesOf(append.entries());
    }

    /** Whether an append has no snapshot, and only acknowledgements for one member wait for it. */
    private static boolean isMergeable(Message append) {
        for (Message response : append.responses()) {
            if (response.type() != MessageType.APP_RESP
                    || response.reject()
                    || response.term() != append.term()
                    || response.to() != append.responses().getFirst().to()) {
                return false;
            }
        }
        return append.snapshot() == null;
    }

    private static boolean isSameTerm(Message append, HardState state) {
        return append.term() == state.term() && append.vote() == state.vote();
    }

    private boolean continues(Message open, Message append) {
        return isSameTerm(open, append.hardState())
                && mergedBytes < MERGED_BYTES_MAX
                && (open.responses().isEmpty()
                        || append.responses().isEmpty()
                        || open.responses().getFirst().to() == append.responses().getFirst().to())
                && (mergedEntries.isEmpty()
                        || append.entries().isEmpty()
                        || append.entries().getFirst().index()
                                == mergedEntries.getLast().index() + 1);
    }

    /** The later append, with the highest acknowledgement of both. */
    private static Message merge(Message earlier, Message later) {
        Message highest = null;
        for (List<Message> responses : List.of(earlier.responses(), later.responses())) {
            for (Message response : responses) {
                highest =
                        highest == null || response.index() > highest.index() ? response : highest;
            }
        }
        return later.toBuilder().responses(highest == null ? List.of() : List.of(highest)).build();
    }

    private synchronized void endMerging() {
        Message open = merged;
        if (open != null) {
            enqueue(open.toBuilder().entries(mergedEntries).build());
            mergedEntries = List.of();
            mergedBytes = 0;
            merged = null;
        }
    }

    private void enqueue(Object work) {
        if (!queue.offer(work)) {
            throw new IllegalStateException("the log writer's queue is full: " + queue.size());
        }
    }

    /** Takes the oldest work; null if there is none. Only for the log writer. */
    @Nullable Object poll() {
        if (merged != null && queue.isEmpty()) {
            endMerging();
        }
        return queue.poll();
    }

    /** Only for the log writer. */
    boolean isEmpty() {
        return merged == null && queue.isEmpty();
    }

    /** Whether half of the room is taken, by work that could not be merged. */
    boolean isHalfFull() {
        return queue.size() >= CAPACITY / 2;
    }
}
