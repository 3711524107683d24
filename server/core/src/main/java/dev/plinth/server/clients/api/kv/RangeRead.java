package dev.plinth.server.clients.api.kv;

import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.mvcc.HeldRevision;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;
import dev.plinth.mvcc.error.MvccException;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.state.apply.RangeBody;
import dev.plinth.server.state.apply.RangeQueries;
import dev.plinth.server.state.apply.RangeSize;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.result.RefusedException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One attempt to respond to a range. A short response is built at once. A long one is measured, and
 * read again while it is sent ({@link PacedRange}). If the call must wait for memory, the attempt
 * ends and holds nothing, and {@code retry} starts the next one. A <em>view</em> is a pinned state
 * of the store; a <em>held revision</em> only keeps compactions from deleting that revision.
 */
final class RangeRead {
    /**
     * The memory that a key takes besides its bytes while a sorted response keeps it: its array's
     * header, and the reference to it.
     */
    private static final int KEY_OVERHEAD_BYTES = 24;

    private final ServiceContext context;
    private final KeyValueStore store;
    private final RangeRequest request;
    private final RangeQuery query;
    private final Caller caller;
    private final KvCall call;
    private final Runnable retry;
    private final long startNanos;

    /**
     * @param retry starts another attempt, once the call has got the memory that it waited for
     */
    RangeRead(
            ServiceContext context,
            RangeRequest request,
            Caller caller,
            KvCall call,
            Runnable retry) {
        this.context = context;
        this.store = context.state().store();
        this.request = request;
        RangeQuery asked = RangeQueries.of(request);
        this.query =
                request.getKeysOnly()
                        ? RangeQueries.withLeasesIf(
                                context.state().member()::showsLeasesOfKeys, asked)
                        : asked;
        this.caller = caller;
        this.call = call;
        this.retry = retry;
        this.startNanos = context.measurements().clock().monotonicNanos();
    }

    void run() throws RefusedException {
        try {
            while (!tryRead()) {
                // Read again: the revision was compacted before the response could begin, or new
                // long keys have made the result larger than measured. If the request itself names
                // a compacted revision, the next round throws.
            }
        } catch (MvccException e) {
            long nanos = context.measurements().clock().monotonicNanos() - startNanos;
            context.measurements()
                    .recorder()
                    .recordRead(
                            "range",
                            request,
                            /* responseCount= */ 0,
                            /* responseBytes= */ 0,
                            nanos,
                            /* isSuccess= */ false);
            throw e;
        }
    }

    /**
     * Responds, refuses, or begins to wait for memory, and then returns true. Returns false if the
     * range must be read again at once. The results of {@code measureAndRead}, {@code
     * readMeasured}, {@code respond} and {@code respondInPieces} mean the same.
     */
    private boolean tryRead() throws RefusedException {
        long currentRevision;
        HeldRevision held;
        try (ReadView view = call.viewOf(store)) {
            long keysInMemory = ResponseSizes.heldKeys(query, view);
            // Read at once if only a few keys must be in memory at a time, or if the request has a
            // custom sort order and no filter. Otherwise, measure the range first.
            if (keysInMemory <= ResponseSizes.KEYS_AT_ONCE_MAX
                    || !(RangeQueries.isInKeyOrder(query) || isFiltered())) {
                long resultBytes =
                        ResponseSizes.resultBytes(query, keysInMemory, /* copiedBytes= */ 0);
                if (!call.permit().reserveOrWait(resultBytes, retry)) {
                    return true;
                }
                RangeResult result =
                        view.rangeWithin(
                                query,
                                ResponseSizes.copiedBytesMax(keysInMemory, /* copiedBytes= */ 0));
                if (result != null) {
                    return respond(result, resultBytes);
                }
                // The keys are far longer than usual, so they must be measured.
            }
            if (!call.permit()
                    .reserveOrWait(PacedRange.memoryPerPiece(/* largestPairBytes= */ 0), retry)) {
                return true;
            }
            currentRevision = view.revision();
            held = hold(currentRevision);
        }
        return held != null && measureAndRead(held, currentRevision);
    }

    private boolean isFiltered() {
        return !query.filter().equals(RangeQuery.RevisionFilter.NONE);
    }

    /**
     * Holds the request's revision, or {@code current} if it names none. Returns null if that was
     * compacted just now.
     */
    private @Nullable HeldRevision hold(long current) {
        return store.hold(request.getRevision() > 0 ? request.getRevision() : current);
    }

    /**
     * Measures a long range piece by piece, and then responds. Each piece has a view of its own, so
     * writes that go on meanwhile can reuse the index's memory.
     */
    private boolean measureAndRead(HeldRevision held, long currentRevision)
            throws RefusedException {
        RangeQuery queryAtHeldRevision =
                RangeQueries.withKeysOnly(
                        query.keys(),
                        RangeQueries.of(
                                request, request.getKey(), request.getLimit(), held.revision()));
        RangeSize size = new RangeSize(queryAtHeldRevision);
        boolean isSending = false;
        try {
            for (boolean hasMore = true; hasMore; ) {
                try (ReadView view = held.read()) {
                    hasMore = size.addPiece(view);
                }
            }
            boolean isLong =
                    size.pairs() > ResponseSizes.KEYS_AT_ONCE_MAX
                            || size.copiedBytes(size.pairs()) > RangeSize.UNCHARGED_COPIED_BYTES;
            if (isLong && RangeQueries.isInKeyOrder(query)) {
                long count =
                        size.more() || isFiltered()
                                ? count(queryAtHeldRevision, held)
                                : size.pairs();
                context.state().auth().checkUnchanged(caller);
                var firstPass =
                        new PacedRange.FirstPass(
                                size, RangeBody.tail(size.more(), count), /* keys= */ List.of());
                isSending = sendPaced(held, currentRevision, firstPass, /* keyBytes= */ 0);
                return true;
            }
        } finally {
            if (!isSending) {
                held.close();
            }
        }
        return readMeasured(size);
    }

    private static long count(RangeQuery queryAtHeldRevision, HeldRevision held) {
        try (ReadView view = held.read()) {
            return ResponseSizes.countKeys(queryAtHeldRevision, view);
        }
    }

    /** Reads a range as a whole, after reserving the memory that its measured size needs. */
    private boolean readMeasured(RangeSize size) throws RefusedException {
        long keysInMemory = Math.min(size.pairs(), query.heldKeysMax());
        long copiedBytes = size.copiedBytes(keysInMemory);
        long resultBytes = ResponseSizes.resultBytes(query, keysInMemory, copiedBytes);
        if (!call.permit().reserveOrWait(resultBytes, retry)) {
            return true;
        }
        try (ReadView view = store.read()) {
            RangeResult result =
                    view.rangeWithin(
                            query, ResponseSizes.copiedBytesMax(keysInMemory, copiedBytes));
            return result != null && respond(result, resultBytes);
        }
    }

    /**
     * Sends a result, as a whole or in pieces.
     *
     * @param resultBytes the memory that is already reserved for the result
     */
    private boolean respond(RangeResult result, long resultBytes) throws RefusedException {
        context.state().auth().checkUnchanged(caller);
        RangeBody body = RangeBody.of(result);
        if (call.refuseIfTooLarge(result.revision(), body.bytes())) {
            return true;
        }
        if (PacedRange.shouldPace(body.bytes(), call.isInProcess(), context.memory())) {
            long keyBytes = RangeQueries.isInKeyOrder(query) ? 0 : keptKeyBytes(result);
            // A sorted response that is sent in pieces keeps all its keys in memory. So pieces save
            // memory only if the keys are a small share of the response.
            if (keyBytes < body.bytes() / 2) {
                return respondInPieces(result, resultBytes, keyBytes);
            }
        }
        if (call.permit().reserveOrWait(resultBytes + body.size(), retry)) {
            record(result.size(), body.size());
            call.respond(result.revision(), body);
        }
        return true;
    }

    private static long keptKeyBytes(RangeResult result) {
        long bytes = 0;
        for (int i = 0; i < result.size(); i++) {
            bytes += KEY_OVERHEAD_BYTES + result.key(i).length;
        }
        return bytes;
    }

    /**
     * Sends a result in pieces, as a {@link PacedRange}.
     *
     * @param keyBytes the memory for the keys of a sorted result; 0 if it is in key order
     */
    private boolean respondInPieces(RangeResult result, long resultBytes, long keyBytes) {
        RangeSize size = RangeSize.of(query, result);
        long pieceBytes = PacedRange.memoryPerPiece(size.largestPairBytes());
        if (!call.permit().reserveOrWait(Math.max(resultBytes, pieceBytes) + keyBytes, retry)) {
            return true;
        }
        List<byte[]> keys = new ArrayList<>(keyBytes > 0 ? result.size() : 0);
        if (keyBytes > 0) {
            for (int i = 0; i < result.size(); i++) {
                keys.add(result.key(i));
            }
            // This throws if a page from which the keys were read is damaged.
            result.recheck();
        }
        HeldRevision held = hold(result.revision());
        if (held == null) {
            return false;
        }
        var firstPass =
                new PacedRange.FirstPass(size, RangeBody.tail(result.more(), result.count()), keys);
        if (!sendPaced(held, result.revision(), firstPass, keyBytes)) {
            held.close();
        }
        return true;
    }

    /**
     * Starts to send the response in pieces, and returns true. The response then owns {@code held}.
     * Returns false if the call was refused or waits for memory.
     */
    private boolean sendPaced(
            HeldRevision held,
            long currentRevision,
            PacedRange.FirstPass firstPass,
            long keyBytes) {
        long bytes = PacedRange.memoryPerPiece(firstPass.size().largestPairBytes()) + keyBytes;
        if (call.refuseIfTooLarge(currentRevision, firstPass.sizeWithoutHeader())
                || !call.permit().reserveOrWait(bytes, retry)) {
            return false;
        }
        call.permit().shrinkResponseTo(bytes);
        // These bytes also count as part of the client's unread responses.
        call.permit().countUnread(Math.toIntExact(bytes));
        PacedRange paced = new PacedRange(context, request, held, firstPass, call);
        record(Math.toIntExact(firstPass.size().pairs()), paced.size());
        context.threads().background().execute(() -> call.respond(currentRevision, paced));
        return true;
    }

    /** Records the read for the metrics and the log of slow calls. */
    private void record(int pairs, int bytes) {
        long doneNanos = context.measurements().clock().monotonicNanos();
        call.recordReadTimes(startNanos, doneNanos);
        context.measurements()
                .recorder()
                .recordRead(
                        "range",
                        request,
                        pairs,
                        bytes,
                        doneNanos - startNanos,
                        /* isSuccess= */ true);
    }
}
