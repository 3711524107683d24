package dev.plinth.server.clients.api.watch;

import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.watch.PreviousPairs;
import dev.plinth.mvcc.watch.WatchEvents;
import dev.plinth.pagestore.error.NotCachedException;
import dev.plinth.server.clients.api.watch.WatchOutbox.Events;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.WatchResponseMemory;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.call.UnreadResponses;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.encoding.WatchBody;
import dev.plinth.server.clients.encoding.WatchPart;
import dev.plinth.server.clients.policy.WatchLimiter;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Turns the events of a {@link WatchOutbox} into responses, and sends them.
 *
 * <p>A watcher with {@code prev_kv} also gets the previous key-value pair of each event. These
 * pairs can be far larger than the events. If so, they are measured first, and the events are sent
 * in <i>parts</i>. Each part waits until its connection has few unread parts. It then reserves
 * memory before its pairs are copied, and keeps that memory until the client has read the part. If
 * the memory is refused, the watcher is cancelled as if its revision were compacted. Clients know
 * how to recover from that, while Go's client hides the reason of any other cancellation.
 *
 * <p>Only the outbox's sending task may call the methods, unless a method says otherwise. Nothing
 * here blocks, except on the disk.
 */
final class WatchSender {
    /**
     * The <i>allowance</i> is the number of bytes that previous pairs may add to a message before
     * it must be sent in parts. It grows with the size of the events, from this minimum.
     */
    private static final int PREV_KV_ALLOWANCE_MIN = 64 << 10;

    /** Limits the allowance, because each stream makes its own copy of the previous pairs. */
    private static final int PREV_KV_ALLOWANCE_MAX = 4 << 20;

    /**
     * A further part waits while the unread parts of its connection exceed a quarter of the budget.
     * A keyspace's budget can be smaller than the usual limit of a connection.
     */
    private static final int CONNECTION_BUDGET_DIVISOR = 4;

    /**
     * A part has its own memory. The limiter still charges this much of an unread one, so that it
     * knows of the stream: other streams of the connection wait for it, and hold events meanwhile.
     */
    private static final int PART_CHARGE_BYTES = 32 << 10;

    private final Call call;
    private final LocalMember member;
    private final KeyValueStore store;
    private final int messageBytesMax;
    private final MemoryBudget memory;
    private final WatchLimiter limiter;
    private final Log log;
    private final WatchSendTimes times;
    private final Runnable wake;
    private final Runnable onConnectionRead = this::connectionHasRead;

    /**
     * Counts what the client's connection has not read yet; null for a call of the JSON gateway.
     */
    private final @Nullable UnreadResponses unreadResponses;

    /** The bytes that {@link #unreadResponses} counts for the current part. */
    private final AtomicLong countedBytes = new AtomicLong();

    /** The memory of the part that is next, or that was sent last. */
    private volatile @Nullable WatchResponseMemory partMemory;

    private volatile boolean waitsForConnection;
    private volatile boolean isClosed;

    /** Whether {@link #partMemory} belongs to a part that was sent. */
    private boolean isPartSent;

    /**
     * @param wake runs when {@link #isWaiting} has become false
     */
    WatchSender(
            Call call,
            LocalMember member,
            KeyValueStore store,
            int messageBytesMax,
            MemoryBudget memory,
            WatchLimiter limiter,
            Log log,
            WatchSendTimes times,
            Runnable wake) {
        this.call = call;
        this.member = member;
        this.store = store;
        this.messageBytesMax = messageBytesMax;
        this.memory = memory;
        this.limiter = limiter;
        this.log = log;
        this.times = times;
        this.wake = wake;
        this.unreadResponses = Client.of(call).unread();
    }

    /** Gives back the memory of what the client has read. May wake other streams. */
    void releaseWhatIsRead() {
        if (limiter.isStalled() && call.isReady()) {
            limiter.onClientRead();
        }
        if (isPartSent && call.isReady()) {
            releasePart();
            partMemory = null;
            isPartSent = false;
        }
    }

    boolean canSend() {
        return !isPartSent && !isWaiting() && hasRoom();
    }

    /** Whether the call takes another message. Any thread. */
    boolean hasRoom() {
        return call.isReady() || limiter.maySendAhead();
    }

    /** Whether the next part waits for its connection or for memory. Any thread. */
    boolean isWaiting() {
        WatchResponseMemory reservation = partMemory;
        return waitsForConnection || (reservation != null && reservation.isWaiting());
    }

    /** Call this when the call is over. Any thread. */
    void close() {
        isClosed = true;
        releasePart();
    }

    /**
     * Sends the events at once and returns null, unless their previous pairs are too long. Then it
     * sends nothing, and returns the first part for {@link #sendPart}.
     *
     * @throws NotCachedException if a previous pair is not in memory, and the thread may not wait
     *     for the disk. Nothing was sent then
     */
    @Nullable WatchPart sendIfShort(Events message, boolean mayWait, long begunNanos) {
        WatchEvents events = message.events();
        WatchBody whole;
        if (message.options().wantsPrevKv) {
            // Allow a multiple of the events' size. The events keep that much memory alive anyway,
            // and all streams share it.
            long proportionalBytes = WatchLimiter.PREV_KV_RATIO_MAX * events.encodedBytes();
            int usualAllowance =
                    Math.clamp(proportionalBytes, PREV_KV_ALLOWANCE_MIN, PREV_KV_ALLOWANCE_MAX);
            int allowance = limiter.prevKvBytesMax(events, usualAllowance);
            PreviousPairs pairs = mayWait ? store : store.cachedPreviousPairs();
            List<byte[]> encoded = events.encodedWithPrevious(pairs, allowance);
            if (encoded == null) {
                return partOf(message, /* from= */ 0, pairs);
            }
            whole = WatchBody.of(message.watchId(), /* fragment= */ false, encoded);
        } else {
            whole = WatchBody.of(message.watchId(), events);
        }
        sendWhole(message, whole);
        limiter.sent(call, whole.size());
        times.recordSend(WatchSendTimes.Kind.EVENTS, events.size(), begunNanos);
        return null;
    }

    private WatchPart partOf(Events message, int from, PreviousPairs pairs) {
        boolean fragments = message.options().allowsFragments;
        return WatchPart.of(message.events(), from, fragments, messageBytesMax, pairs);
    }

    /**
     * Sends a part if it has its memory. Returns the part that is next: the same one if it has to
     * wait, and null if none is left. This may wait for the disk.
     */
    @Nullable WatchPart sendPart(Events message, WatchPart part, long begunNanos) {
        if (!part.fitsMessage()) {
            cancelAsCompacted(message, part, "a response must be shorter than 2 GiB");
            return null;
        }
        WatchResponseMemory reservation = partMemory;
        if (reservation == null && tryAddToConnection(part.memoryBytes())) {
            reservation = WatchResponseMemory.request(memory, part.memoryBytes(), wake);
            partMemory = reservation;
        }
        if (isClosed) {
            releasePart();
            return null;
        }
        if (reservation == null || reservation.isWaiting()) {
            return part;
        }
        RefusedException refusal = reservation.refusal();
        if (refusal != null) {
            releasePart();
            partMemory = null;
            cancelAsCompacted(message, part, String.valueOf(refusal.getMessage()));
            return null;
        }
        isPartSent = true;
        reservation.sentOn(call);
        boolean hasMore = part.to() < message.events().size();
        List<byte[]> encoded = part.read(message.events(), store);
        sendFragment(message, hasMore && message.options().allowsFragments, encoded);
        limiter.sent(call, Math.min(part.bytes(), PART_CHARGE_BYTES));
        times.recordSend(WatchSendTimes.Kind.EVENTS, encoded.size(), begunNanos);
        return hasMore ? partOf(message, part.to(), store) : null;
    }

    /**
     * Adds a part to its connection's unread parts. Returns false if it has to wait for the client
     * to read others.
     */
    private boolean tryAddToConnection(long bytes) {
        if (unreadResponses == null) {
            return true;
        }
        long othersMax =
                memory.isBounded()
                        ? memory.callBytesMax() / CONNECTION_BUDGET_DIVISOR
                        : Long.MAX_VALUE;
        // Set the flag first, because connectionHasRead may clear it before tryAddPart returns
        // false.
        waitsForConnection = true;
        if (!unreadResponses.tryAddPart(bytes, othersMax, onConnectionRead)) {
            return false;
        }
        waitsForConnection = false;
        countedBytes.set(bytes);
        return true;
    }

    private void connectionHasRead() {
        waitsForConnection = false;
        wake.run();
    }

    private void releasePart() {
        WatchResponseMemory reservation = partMemory;
        if (reservation != null) {
            reservation.close();
        }
        if (unreadResponses != null) {
            unreadResponses.removePart(countedBytes.getAndSet(0), onConnectionRead);
        }
    }

    /**
     * Ends a watcher as compacted, because a part cannot be sent. Like any compacted watcher, it
     * keeps its id until the client cancels it.
     */
    private void cancelAsCompacted(Events message, WatchPart part, String why) {
        long revision = message.events().get(part.from()).modRevision();
        message.options().hasEnded = true;
        log.warn(
                "cancelled a watcher as compacted, because previous values do not fit in memory",
                "revision",
                revision,
                "reason",
                why);
        call.sendMessage(
                encode(
                        /* revision= */ 0,
                        ResponseBody.of(compactedResponse(message.watchId(), revision + 1))));
    }

    /**
     * Builds the response that ends a watcher because it needs a revision below {@code
     * compactRevision}.
     */
    static WatchResponse compactedResponse(long watchId, long compactRevision) {
        return WatchResponse.newBuilder()
                .setWatchId(watchId)
                .setCanceled(true)
                .setCompactRevision(compactRevision)
                .build();
    }

    private void sendWhole(Events message, WatchBody whole) {
        List<byte[]> encoded = whole.events();
        if (message.options().allowsFragments
                && encoded.size() > 1
                && whole.size() >= messageBytesMax) {
            sendFragments(message, encoded);
        } else {
            call.sendMessage(encode(message.revision(), whole));
        }
    }

    /** Divides events into messages below the size limit. A single event may exceed it. */
    private void sendFragments(Events message, List<byte[]> encoded) {
        int from = 0;
        long bytes = 0;
        for (int i = 0; i < encoded.size(); i++) {
            int size = WatchBody.fieldSize(encoded.get(i).length);
            if (i > from && bytes + size >= messageBytesMax) {
                sendFragment(message, /* more= */ true, encoded.subList(from, i));
                from = i;
                bytes = 0;
            }
            bytes += size;
        }
        sendFragment(message, /* more= */ false, encoded.subList(from, encoded.size()));
    }

    private void sendFragment(Events message, boolean more, List<byte[]> events) {
        call.sendMessage(encode(message.revision(), WatchBody.of(message.watchId(), more, events)));
    }

    EncodedResponse encode(long revision, ResponseBody body) {
        return EncodedResponse.of(
                member.clusterId(), member.memberId(), revision, member.raftTerm(), body);
    }
}
