package dev.plinth.server.clients.api;

import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.mvcc.HeldRevision;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;
import dev.plinth.mvcc.error.MvccException;
import dev.plinth.server.clients.call.UnaryCall;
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
     * The memory that a kept key takes besides its bytes: its array's header, and the reference to
     * it.
     */
    private static final int KEPT_KEY_BYTES = 24;

    private final ServiceContext context;
    private final KeyValueStore store;
    private final RangeRequest request;
    private final RangeQuery query;
    private final Caller caller;
    private final UnaryCall call;
    private final Runnable retry;
    private final long startNanos;

    /**
     * @param retry starts another attempt, once the call has got the memory that it waited for
     */
    RangeRead(
            ServiceContext context,
            RangeRequest request,
            Caller caller,
            UnaryCall call,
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
            while (!read()) {
                // The revision was compacted before the response could begin, or long keys were
                // added. If the request names a compacted revision, the next round fails.
            }
        } catch (MvccException e) {
            long nanos = context.measurements().clock().monotonicNanos() - startNanos;
            context.measurements()
                    .recorder()
                    .read(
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
     * range must be read again at once. {@code readInPieces}, {@code readMeasured}, {@code respond}
     * and {@code pace} return the same.
     */
    private boolean read() throws RefusedException {
        long current;
        HeldRevision held;
        try (ReadView view = store.read()) {
            long keys = ResponseSizes.heldKeys(query, view);
            // Read at once if the range has few keys in memory at a time, or if it is sorted and
            // has no filter. Otherwise, measure it first.
            if (keys <= ResponseSizes.AT_ONCE_KEYS
                    || !(RangeQueries.isInKeyOrder(query) || isFiltered())) {
                long foundBytes = ResponseSizes.found(query, keys, /* copiedBytes= */ 0);
                if (!call.permit().reserveOrWait(foundBytes, retry)) {
                    return true;
                }
                RangeResult result =
                        view.rangeWithin(
                                query, ResponseSizes.copiedMax(keys, /* copiedBytes= */ 0));
                if (result != null) {
                    return respond(result, foundBytes);
                }
                // The keys are far longer than usual, so they must be measured.
            }
            if (!call.permit()
                    .reserveOrWait(PacedRange.pieceBytes(/* largestPairBytes= */ 0), retry)) {
                return true;
            }
            current = view.revision();
            held = hold(current);
        }
        return held != null && readInPieces(held, current);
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
    private boolean readInPieces(HeldRevision held, long current) throws RefusedException {
        // The same query, but at the held revision.
        RangeQuery fixed =
                RangeQueries.with(
                        query.keys(),
                        RangeQueries.of(
                                request, request.getKey(), request.getLimit(), held.revision()));
        RangeSize size = new RangeSize(fixed);
        boolean isSending = false;
        try {
            for (boolean goesOn = true; goesOn; ) {
                try (ReadView view = held.read()) {
                    goesOn = size.addPiece(view);
                }
            }
            boolean isLong =
                    size.pairs() > ResponseSizes.AT_ONCE_KEYS
                            || size.copiedBytes(size.pairs()) > RangeSize.UNCHARGED_COPIED_BYTES;
            if (isLong && RangeQueries.isInKeyOrder(query)) {
                long count = size.more() || isFiltered() ? count(fixed, held) : size.pairs();
                context.state().auth().checkUnchanged(caller);
                var found =
                        new PacedRange.Found(
                                size, RangeBody.tail(size.more(), count), /* keys= */ List.of());
                isSending = sendPaced(held, current, found, /* keyBytes= */ 0);
                return true;
            }
        } finally {
            if (!isSending) {
                held.close();
            }
        }
        return readMeasured(size);
    }

    private static long count(RangeQuery fixed, HeldRevision held) {
        try (ReadView view = held.read()) {
            return ResponseSizes.count(fixed, view);
        }
    }

    /** Reads a range as a whole, after reserving the memory that its measured size needs. */
    private boolean readMeasured(RangeSize size) throws RefusedException {
        long keys = Math.min(size.pairs(), query.heldKeysMax());
        long copiedBytes = size.copiedBytes(keys);
        long foundBytes = ResponseSizes.found(query, keys, copiedBytes);
        if (!call.permit().reserveOrWait(foundBytes, retry)) {
            return true;
        }
        try (ReadView view = store.read()) {
            RangeResult result =
                    view.rangeWithin(query, ResponseSizes.copiedMax(keys, copiedBytes));
            return result != null && respond(result, foundBytes);
        }
    }

    /**
     * Sends a result, as a whole or in parts.
     *
     * @param foundBytes the memory that is already reserved for the result
     */
    private boolean respond(RangeResult result, long foundBytes) throws RefusedException {
        context.state().auth().checkUnchanged(caller);
        RangeBody body = RangeBody.of(result);
        if (call.refusesSize(result.revision(), body.bytes())) {
            return true;
        }
        if (PacedRange.suits(body.bytes(), call.isOfGateway(), context.memory())) {
            long keyBytes = RangeQueries.isInKeyOrder(query) ? 0 : keptKeyBytes(result);
            // In parts, a sorted response keeps all its keys. That saves memory only if they are a
            // small part of it.
            if (keyBytes < body.bytes() / 2) {
                return pace(result, foundBytes, keyBytes);
            }
        }
        if (call.permit().reserveOrWait(foundBytes + body.size(), retry)) {
            record(result.size(), body.size());
            call.respond(result.revision(), body);
        }
        return true;
    }

    private static long keptKeyBytes(RangeResult result) {
        long bytes = 0;
        for (int i = 0; i < result.size(); i++) {
            bytes += KEPT_KEY_BYTES + result.key(i).length;
        }
        return bytes;
    }

    /**
     * Sends a result that was found already in parts, as a {@link PacedRange}.
     *
     * @param keyBytes the memory for the keys of a sorted result; 0 if it is in key order
     */
    private boolean pace(RangeResult result, long foundBytes, long keyBytes) {
        RangeSize size = RangeSize.of(query, result);
        long pieceBytes = PacedRange.pieceBytes(size.largestPairBytes());
        if (!call.permit().reserveOrWait(Math.max(foundBytes, pieceBytes) + keyBytes, retry)) {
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
        var found = new PacedRange.Found(size, RangeBody.tail(result.more(), result.count()), keys);
        if (!sendPaced(held, result.revision(), found, keyBytes)) {
            held.close();
        }
        return true;
    }

    /**
     * Starts to send the response in parts, and returns true. The response then owns {@code held}.
     * Returns false if the call was refused or waits for memory.
     */
    private boolean sendPaced(
            HeldRevision held, long current, PacedRange.Found found, long keyBytes) {
        long bytes = PacedRange.pieceBytes(found.size().largestPairBytes()) + keyBytes;
        if (call.refusesSize(current, found.bytes())
                || !call.permit().reserveOrWait(bytes, retry)) {
            return false;
        }
        call.permit().shrinkResponseTo(bytes);
        // These bytes also count as part of the client's unread responses.
        call.permit().countUnread(Math.toIntExact(bytes));
        PacedRange paced = new PacedRange(context, request, held, found, call);
        record(Math.toIntExact(found.size().pairs()), paced.size());
        context.threads().background().execute(() -> call.respond(current, paced));
        return true;
    }

    /** Records the read for the metrics and the log of slow calls. */
    private void record(int pairs, int bytes) {
        long doneNanos = context.measurements().clock().monotonicNanos();
        call.read(startNanos, doneNanos);
        context.measurements()
                .recorder()
                .read(
                        "range",
                        request,
                        pairs,
                        bytes,
                        doneNanos - startNanos,
                        /* isSuccess= */ true);
    }
}
