package dev.plinth.server.clients.api.kv;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.UnsafeByteOperations;
import com.google.protobuf.WireFormat;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeStreamResponse;
import dev.plinth.mvcc.HeldRevision;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.call.ServerStreamHandler;
import dev.plinth.server.clients.call.StreamMemory;
import dev.plinth.server.clients.call.StreamSender;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.fair.CallScheduler;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.key.KeyBytes;
import dev.plinth.server.replication.member.BarrierCallback;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.apply.RangeBody;
import dev.plinth.server.state.apply.RangeQueries;
import dev.plinth.server.state.apply.RequestValidator;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.result.DirectBody;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.nio.channels.WritableByteChannel;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Serves the gRPC call {@code RangeStream}. It sends a range in parts, all at the revision of the
 * first one, as fast as the receiver accepts them.
 *
 * <p>Each part opens a new view (a pinned state of the store), so a slow receiver does not pin any
 * memory. Compactions keep the revision until the last part, within the limits of {@link
 * HeldRevision}; etcd ends the stream instead. If any user's permissions change, the stream ends
 * before the next part; etcd only checks this after the last part.
 *
 * <p>Each part aims at a <em>target</em> size of at most {@code --max-request-bytes}. The stream
 * chooses its number of keys from the size of the previous part. A part of several key-value pairs
 * is never larger than twice the target. Only the last part contains the header, {@code more} and
 * {@code count}, so all parts together equal the response of a normal range.
 *
 * <p>A stream holds memory only for the part that its client has not taken yet. It reserves that
 * memory once it knows the part's size. If it has to wait for the memory, it reads the part again
 * afterwards.
 */
public final class RangeStream implements ServerStreamHandler.Method<RangeRequest> {
    /** The number of keys in the first part. */
    private static final long FIRST_PART_KEYS = 10;

    /** The most keys of a sorted range, which must fit into one part. */
    private static final long SORTED_KEYS_MAX = 10_000;

    /**
     * Parts have their full size while all responses together take at most a quarter of the budget.
     */
    private static final int FULL_SIZE_BUDGET_DIVISOR = 4;

    /** The target while responses take more of the budget than that. */
    private static final int SHORT_TARGET_BYTES = 128 << 10;

    /**
     * If the client takes a part within this time, the stream keeps its memory for the next part,
     * so that it does not queue once for each part. If the client takes longer, the stream gives
     * the memory back, and waiting calls go first.
     */
    private static final long SLOW_PART_NANOS = 1_000_000_000L;

    private final LocalMember member;
    private final KeyValueStore store;
    private final RequestValidator validator;
    private final int targetBytesMax;
    private final AuthStore auth;
    private final MemoryBudget memory;

    /**
     * The <em>list turns</em>, which limit how many long responses prepare a part at the same time.
     */
    private final Semaphore listTurns;

    private final CallScheduler scheduler;
    private final Executor readPool;
    private final Clock clock;

    public RangeStream(ServiceContext context) {
        this.auth = context.state().auth();
        this.memory = context.memory();
        this.listTurns = context.threads().longListPermits();
        this.scheduler = context.scheduler();
        this.readPool = context.threads().reads();
        this.clock = context.measurements().clock();
        this.member = context.state().member();
        this.store = context.state().store();
        this.validator = new RequestValidator(context.limits().txnOperationsMax());
        this.targetBytesMax = context.limits().requestBytesMax();
    }

    @Override
    public void prepare(RangeRequest request) throws RefusedException, InterruptedException {
        validator.checkStream(request);
        if (!request.getSerializable()) {
            awaitBarrier();
        }
    }

    @Override
    public void run(RangeRequest request, Caller caller, StreamSender sender)
            throws RefusedException, InterruptedException {
        auth.checkRead(caller, request.getKey(), request.getRangeEnd());
        // Wait for the rate limits.
        LongConsumer chargeRateLimits = scheduler.awaitLimits(sender.call(), request);
        try {
            read(request, caller, sender);
        } finally {
            chargeRateLimits.accept(sender.sentBytes());
        }
    }

    private void read(RangeRequest request, Caller caller, StreamSender sender)
            throws RefusedException, InterruptedException {
        if (request.getCountOnly()) {
            sendCount(request, caller, sender);
            return;
        }
        try (StreamMemory reservation = new StreamMemory(memory, sender)) {
            Output output = new Output(sender, reservation);
            if (request.getSortTarget() == RangeRequest.SortTarget.KEY) {
                streamInKeyOrder(request, caller, output);
            } else {
                streamSorted(request, caller, output);
            }
        }
    }

    /** Sends the parts of one stream, each with the memory for its size. One thread at a time. */
    private final class Output {
        final StreamSender sender;
        private final StreamMemory reservation;

        /** The memory that the next part needs but did not get; 0 if it lacks none. */
        private long lackingBytes;

        Output(StreamSender sender, StreamMemory reservation) {
            this.sender = sender;
            this.reservation = reservation;
        }

        boolean lacksMemory() {
            return lackingBytes > 0;
        }

        /** Waits until the next part may be read. Returns false if the call has ended. */
        boolean awaitRoom() throws RefusedException, InterruptedException {
            long begunNanos = clock.monotonicNanos();
            if (!sender.awaitRoom()) {
                return false;
            }
            if (clock.monotonicNanos() - begunNanos > SLOW_PART_NANOS) {
                reservation.release();
            }
            return !lacksMemory() || reservation.reserve(lackingBytes);
        }

        /**
         * If the stream already holds some memory, gives up waiting for more. Returns true if the
         * stream need not wait; the caller should then try a shorter part.
         */
        boolean tryCancelMemoryWait() {
            if (reservation.holdsAny()) {
                lackingBytes = 0;
            }
            return !lacksMemory();
        }

        /**
         * Sends the part if its memory is free. Otherwise returns false, and the part must be read
         * again after {@link #awaitRoom}.
         */
        boolean trySend(EncodedResponse part) {
            // Even the smallest budget must let a stream through.
            long bytes = Math.min(part.size(), memory.limitBytes() / 2);
            lackingBytes = reservation.tryReserve(bytes) ? 0 : bytes;
            if (lacksMemory()) {
                part.release();
                return false;
            }
            sender.sendAtOnce(part);
            return true;
        }
    }

    /**
     * Sends a sorted range as one part, or refuses it if it is too large for that. etcd sorts each
     * part by itself, and from the eleventh key on it may then skip keys or repeat them.
     */
    private void streamSorted(RangeRequest request, Caller caller, Output output)
            throws RefusedException, InterruptedException {
        while (output.awaitRoom()) {
            runInTurnOnPool(output.sender, () -> sendSorted(request, caller, output));
            if (!output.lacksMemory()) {
                return;
            }
        }
    }

    private void sendSorted(RangeRequest request, Caller caller, Output output)
            throws RefusedException {
        // The request has a sort target but no sort order. Such a range takes the first limit + 1
        // keys in key order, and sorts only those. Read them unsorted first, to see whether they
        // fit into one part.
        long limit = request.getLimit() > 0 ? request.getLimit() : Long.MAX_VALUE;
        RangeRequest unsorted = request.toBuilder().clearSortTarget().clearKeysOnly().build();
        try (ReadView view = store.read()) {
            long keys = Math.min(limit, SORTED_KEYS_MAX - 1) + 1;
            RangeResult first =
                    readPart(
                            unsorted,
                            request.getKey(),
                            keys,
                            request.getRevision(),
                            targetBytesMax,
                            view);
            if (first.more() && first.size() <= limit) {
                throw RefusedException.of(EtcdError.RANGE_STREAM_SORT_UNSUPPORTED);
            }
            var _ = output.trySend(readWhole(request, caller, view));
        }
    }

    /** Reads the whole range, and returns it as the only message of the stream. */
    private EncodedResponse readWhole(RangeRequest request, Caller caller, ReadView view)
            throws RefusedException {
        RangeResult result = view.range(RangeQueries.of(request));
        auth.checkUnchanged(caller);
        return messageWithHeader(result.revision(), RangeBody.of(result));
    }

    private interface Work {
        void run() throws RefusedException;
    }

    /**
     * Waits for the scheduler's turn, and runs the work on the read pool. This takes no list turn,
     * because the pool already limits the work. Holding a list turn while the work waits in the
     * pool's queue would delay all other lists.
     */
    private void runInTurnOnPool(StreamSender sender, Work work)
            throws RefusedException, InterruptedException {
        Runnable endTurn = scheduler.awaitTurnForPiece(sender.call(), targetBytesMax);
        try {
            runOnPool(work);
        } finally {
            endTurn.run();
        }
    }

    /**
     * Waits for the scheduler's turn and for one of the turns that limit concurrent lists, and runs
     * the work on this thread.
     */
    private void runInListTurn(StreamSender sender, Work work)
            throws RefusedException, InterruptedException {
        Runnable endTurn =
                PacedRange.acquireListTurn(
                        scheduler.awaitTurnForPiece(sender.call(), targetBytesMax), listTurns);
        try {
            work.run();
        } finally {
            listTurns.release();
            endTurn.run();
        }
    }

    /**
     * Runs work that may count keys on the read pool, and waits for it. At an old revision,
     * counting visits all keys. That must not happen on a virtual thread: nothing preempts it, and
     * all stores share the same carrier threads.
     */
    private void runOnPool(Work work) throws RefusedException, InterruptedException {
        FutureTask<Boolean> task =
                new FutureTask<>(() -> {
                    work.run();
                    return true;
                });
        readPool.execute(task);
        try {
            task.get();
        } catch (CancellationException _) {
            throw RefusedException.of(EtcdError.STOPPED);
        } catch (ExecutionException e) {
            switch (e.getCause()) {
                case RefusedException refused -> throw refused;
                case RuntimeException fault -> throw fault;
                case Error fault -> throw fault;
                case null, default -> throw new IllegalStateException(e);
            }
        } finally {
            task.cancel(false);
        }
    }

    private void awaitBarrier() throws RefusedException, InterruptedException {
        CountDownLatch over = new CountDownLatch(1);
        AtomicReference<RefusedException> refusal = new AtomicReference<>();
        member.readBarrier(
                new BarrierCallback() {
                    @Override
                    public void passed() {
                        over.countDown();
                    }

                    @Override
                    public void failed(RefusedException reason) {
                        refusal.set(reason);
                        over.countDown();
                    }
                });
        over.await();
        RefusedException refused = refusal.get();
        if (refused != null) {
            throw refused;
        }
    }

    private void sendCount(RangeRequest request, Caller caller, StreamSender sender)
            throws RefusedException, InterruptedException {
        if (!sender.awaitRoom()) {
            return;
        }
        runInTurnOnPool(
                sender,
                () -> {
                    try (ReadView view = store.read()) {
                        sender.sendAtOnce(readWhole(request, caller, view));
                    }
                });
    }

    /** Sends a range in key order, part by part. */
    private void streamInKeyOrder(RangeRequest request, Caller caller, Output output)
            throws RefusedException, InterruptedException {
        Revisions revisions = holdRevision(request);
        try (var _ = revisions.held()) {
            Cursor cursor = new Cursor(request, caller, output, revisions);
            while (!cursor.isComplete && output.awaitRoom()) {
                if (cursor.mayReachLimit()) {
                    runInTurnOnPool(output.sender, cursor::sendNext);
                } else {
                    runInListTurn(output.sender, cursor::sendNext);
                }
            }
        }
    }

    /**
     * The revisions that all parts share.
     *
     * @param held the revision being read
     * @param current the store's revision, for the header
     */
    private record Revisions(HeldRevision held, long current) {}

    private Revisions holdRevision(RangeRequest request) {
        while (true) {
            try (ReadView view = store.read()) {
                long current = view.revision();
                long wanted = request.getRevision() > 0 ? request.getRevision() : current;
                // This throws if the revision was compacted or is in the future.
                var _ =
                        view.piece(
                                RangeQueries.of(request, request.getKey(), /* limit= */ 1, wanted));
                HeldRevision held = store.hold(wanted);
                if (held != null) {
                    return new Revisions(held, current);
                }
                // It was compacted just now.
            }
        }
    }

    /** How far a stream has come. One thread at a time. */
    private final class Cursor {
        private final RangeRequest request;
        private final Caller caller;
        private final Output output;
        private final Revisions revisions;

        /** Where the next part begins. */
        private ByteString key;

        /** How many more keys the request's limit allows. */
        private long keysLeft;

        /** How many keys to read for the next part. */
        private long nextPartKeys = FIRST_PART_KEYS;

        private long keysSent;
        private int targetBytes;
        boolean isComplete;

        Cursor(RangeRequest request, Caller caller, Output output, Revisions revisions) {
            this.request = request;
            this.caller = caller;
            this.output = output;
            this.revisions = revisions;
            this.key = request.getKey();
            this.keysLeft = request.getLimit() > 0 ? request.getLimit() : Long.MAX_VALUE;
        }

        /**
         * Whether the next part may reach the request's limit. That part also has to count all keys
         * after it.
         */
        boolean mayReachLimit() {
            return nextPartKeys >= keysLeft;
        }

        void sendNext() throws RefusedException {
            long heldRevision = revisions.held().revision();
            if (!output.lacksMemory()) {
                // Keep the old target after a wait for memory, because that memory was reserved for
                // it.
                targetBytes = nextTargetBytes();
            }
            try (ReadView view = revisions.held().read()) {
                RangeResult result =
                        readPart(
                                request,
                                key,
                                Math.min(nextPartKeys, keysLeft),
                                heldRevision,
                                targetBytes,
                                view);
                auth.checkUnchanged(caller);
                int size = result.size();
                if (!result.more() || keysLeft == size) {
                    long count =
                            keysSent + countRemaining(request, key, heldRevision, view, result);
                    isComplete =
                            trySend(
                                    messageWithHeader(
                                            revisions.current(), RangeBody.lastPart(result, count)),
                                    size);
                    return;
                }
                RangeBody body = RangeBody.pairsOnly(result);
                if (!trySend(EncodedResponse.withoutHeader(bodyWithoutHeader(body)), size)) {
                    return;
                }
                keysLeft -= size;
                keysSent += size;
                key = UnsafeByteOperations.unsafeWrap(result.key(size - 1)).concat(KeyBytes.ZERO);
                // Double the number of keys while parts have less than half of the target size.
                nextPartKeys = body.size() < targetBytes / 2 ? 2L * size : size;
            }
        }

        private boolean trySend(EncodedResponse part, int pairs) {
            boolean isSent = output.trySend(part);
            // Rather than wait for more memory, try again with half as many keys.
            if (!isSent && pairs > 1 && output.tryCancelMemoryWait()) {
                nextPartKeys = pairs / 2;
            }
            return isSent;
        }
    }

    /**
     * Reads up to {@code keysMax} pairs for the next part. Reads fewer if they would exceed twice
     * the target size.
     */
    private static RangeResult readPart(
            RangeRequest request,
            ByteString startKey,
            long keysMax,
            long heldRevision,
            int targetBytes,
            ReadView view) {
        RangeResult result =
                view.pieceWithin(
                        RangeQueries.of(request, startKey, keysMax, heldRevision),
                        2L * targetBytes);
        while (result.size() > 1 && RangeBody.pairsOnly(result).bytes() > 2L * targetBytes) {
            result =
                    view.piece(RangeQueries.of(request, startKey, result.size() / 2, heldRevision));
        }
        return result;
    }

    /** The number of keys from {@code key} on, where the last part begins. */
    private static long countRemaining(
            RangeRequest request,
            ByteString key,
            long heldRevision,
            ReadView view,
            RangeResult last) {
        return last.more()
                ? view.range(
                                RangeQueries.of(
                                        request.toBuilder().setCountOnly(true).build(),
                                        key,
                                        /* limit= */ 0,
                                        heldRevision))
                        .count()
                : last.count();
    }

    /**
     * The size to aim at for the next part. If responses already hold much of the memory budget,
     * parts are shorter than etcd's. The remaining budget then suffices for many clients that have
     * stopped reading.
     */
    private int nextTargetBytes() {
        long wanted = memory.chargedBytes(Use.READS) + 2L * targetBytesMax;
        boolean hasRoom =
                !memory.isBounded() || wanted <= memory.callBytesMax() / FULL_SIZE_BUDGET_DIVISOR;
        return hasRoom ? targetBytesMax : Math.min(targetBytesMax, SHORT_TARGET_BYTES);
    }

    /** Builds a message of the stream whose range response has a header. */
    private EncodedResponse messageWithHeader(long revision, ResponseBody body) {
        EncodedResponse range =
                EncodedResponse.of(
                        member.clusterId(), member.memberId(), revision, member.raftTerm(), body);
        return EncodedResponse.withoutHeader(
                new Nested(range.size()) {
                    @Override
                    void writeNested(CodedOutputStream out, @Nullable WritableByteChannel direct)
                            throws IOException {
                        range.writeTo(out, direct);
                    }
                });
    }

    /** Builds the body of a message of the stream whose range response has no header. */
    private static ResponseBody bodyWithoutHeader(ResponseBody body) {
        return new Nested(body.size()) {
            @Override
            void writeNested(CodedOutputStream out, @Nullable WritableByteChannel direct)
                    throws IOException {
                DirectBody.write(body, out, direct);
            }
        };
    }

    /** A range response as the only field of a stream message. */
    private abstract static class Nested implements DirectBody {
        private final int nestedSize;

        Nested(int nestedSize) {
            this.nestedSize = nestedSize;
        }

        abstract void writeNested(CodedOutputStream out, @Nullable WritableByteChannel direct)
                throws IOException;

        @Override
        public int size() {
            return 1 + CodedOutputStream.computeUInt32SizeNoTag(nestedSize) + nestedSize;
        }

        @Override
        public void writeTo(CodedOutputStream out) throws IOException {
            writeTo(out, /* direct= */ null);
        }

        @Override
        public void writeTo(CodedOutputStream out, @Nullable WritableByteChannel direct)
                throws IOException {
            out.writeTag(
                    RangeStreamResponse.RANGE_RESPONSE_FIELD_NUMBER,
                    WireFormat.WIRETYPE_LENGTH_DELIMITED);
            out.writeUInt32NoTag(nestedSize);
            writeNested(out, direct);
        }
    }
}
