package dev.plinth.server.clients.api;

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
 * before the next part; etcd only checks this after the last part. The number of keys per part
 * depends on the size of the previous part, and aims at a <em>target</em> size of at most {@code
 * --max-request-bytes}. A part of several key-value pairs is never larger than twice the target.
 * Only the last part contains the header, {@code more} and {@code count}, so all parts together
 * equal the response of a normal range.
 *
 * <p>A stream holds memory only for the part that its client has not taken yet. It asks for that
 * when it knows the size, and reads the part again if it had to wait.
 */
final class RangeStream implements ServerStreamHandler.Method<RangeRequest> {
    /** The number of keys in the first part. */
    private static final long FIRST_CHUNK_KEYS = 10;

    /** The most keys of a sorted range, which must fit into one part. */
    private static final long SORTED_KEYS_MAX = 10_000;

    /**
     * Parts have their full size while all responses together take at most a quarter of the budget.
     */
    private static final int LONG_PARTS_BUDGET_PARTS = 4;

    /** The target while responses take more of the budget than that. */
    private static final int SHORT_TARGET_BYTES = 128 << 10;

    /**
     * If the client takes a part within this time, the stream keeps its memory for the next part,
     * so that it does not queue once for each part. After a slower client, the stream gives the
     * memory back, and waiting calls go first.
     */
    private static final long SLOW_PART_NANOS = 1_000_000_000L;

    private final LocalMember member;
    private final KeyValueStore store;
    private final RequestValidator validator;
    private final int targetBytes;
    private final AuthStore auth;
    private final MemoryBudget memory;

    /**
     * The <em>list turns</em>, which limit how many long responses prepare a part at the same time.
     */
    private final Semaphore turns;

    private final CallScheduler scheduler;
    private final Executor reads;
    private final Clock clock;

    RangeStream(ServiceContext context) {
        this.auth = context.state().auth();
        this.memory = context.memory();
        this.turns = context.threads().listTurns();
        this.scheduler = context.scheduler();
        this.reads = context.threads().reads();
        this.clock = context.measurements().clock();
        this.member = context.state().member();
        this.store = context.state().store();
        this.validator = new RequestValidator(context.limits().txnOperationsMax());
        this.targetBytes = context.limits().requestBytesMax();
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
        // Wait for the rate limits. Afterwards, they also count the bytes that were sent.
        LongConsumer limits = scheduler.awaitLimits(sender.call(), request);
        try {
            read(request, caller, sender);
        } finally {
            limits.accept(sender.sentBytes());
        }
    }

    private void read(RangeRequest request, Caller caller, StreamSender sender)
            throws RefusedException, InterruptedException {
        if (request.getCountOnly()) {
            count(request, caller, sender);
            return;
        }
        try (StreamMemory held = new StreamMemory(memory, sender)) {
            Output output = new Output(sender, held);
            if (request.getSortTarget() == RangeRequest.SortTarget.KEY) {
                chunks(request, caller, output);
            } else {
                sorted(request, caller, output);
            }
        }
    }

    /** Sends the parts of one stream, each with the memory for its size. One thread at a time. */
    private final class Output {
        final StreamSender sender;
        private final StreamMemory held;

        /** The memory that the next part needs but did not get; 0 if it lacks none. */
        private long lackingBytes;

        Output(StreamSender sender, StreamMemory held) {
            this.sender = sender;
            this.held = held;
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
                held.release();
            }
            return !lacksMemory() || held.reserve(lackingBytes);
        }

        /**
         * Cancels the wait for more memory if the stream holds some. Returns true if no wait
         * remains; the caller should then try a shorter part.
         */
        boolean settlesForLess() {
            if (held.holdsAny()) {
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
            lackingBytes = held.tryReserve(bytes) ? 0 : bytes;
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
    private void sorted(RangeRequest request, Caller caller, Output output)
            throws RefusedException, InterruptedException {
        while (output.awaitRoom()) {
            inTurnOnPool(output.sender, () -> sendSorted(request, caller, output));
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
                    part(
                            unsorted,
                            request.getKey(),
                            keys,
                            request.getRevision(),
                            targetBytes,
                            view);
            if (first.more() && first.size() <= limit) {
                throw RefusedException.of(EtcdError.RANGE_STREAM_SORT_UNSUPPORTED);
            }
            var _ = output.trySend(whole(request, caller, view));
        }
    }

    /** Reads the whole range, and returns it as the only message of the stream. */
    private EncodedResponse whole(RangeRequest request, Caller caller, ReadView view)
            throws RefusedException {
        RangeResult result = view.range(RangeQueries.of(request));
        auth.checkUnchanged(caller);
        return chunk(result.revision(), RangeBody.of(result));
    }

    private interface Work {
        void run() throws RefusedException;
    }

    /**
     * Waits for the scheduler's turn, and runs the work on the read pool. It takes no list turn:
     * the pool limits this work, and a list turn that is held in the pool's queue would delay all
     * other lists.
     */
    private void inTurnOnPool(StreamSender sender, Work work)
            throws RefusedException, InterruptedException {
        Runnable endTurn = scheduler.awaitPiece(sender.call(), targetBytes);
        try {
            onPool(work);
        } finally {
            endTurn.run();
        }
    }

    /**
     * Waits for the scheduler's turn and for one of the turns that limit concurrent lists, and runs
     * the work on this thread.
     */
    private void inListTurn(StreamSender sender, Work work)
            throws RefusedException, InterruptedException {
        Runnable endTurn =
                PacedRange.withListTurn(scheduler.awaitPiece(sender.call(), targetBytes), turns);
        try {
            work.run();
        } finally {
            turns.release();
            endTurn.run();
        }
    }

    /**
     * Runs work that may count keys on the read pool, and waits for it. At an old revision,
     * counting visits all keys. That must not happen on a virtual thread, because nothing preempts
     * those and all stores share their carriers.
     */
    private void onPool(Work work) throws RefusedException, InterruptedException {
        FutureTask<Boolean> task =
                new FutureTask<>(() -> {
                    work.run();
                    return true;
                });
        reads.execute(task);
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

    private void count(RangeRequest request, Caller caller, StreamSender sender)
            throws RefusedException, InterruptedException {
        if (!sender.awaitRoom()) {
            return;
        }
        inTurnOnPool(
                sender,
                () -> {
                    try (ReadView view = store.read()) {
                        sender.sendAtOnce(whole(request, caller, view));
                    }
                });
    }

    /** Sends a range in key order, part by part. */
    private void chunks(RangeRequest request, Caller caller, Output output)
            throws RefusedException, InterruptedException {
        Start start = start(request);
        try (var _ = start.held()) {
            Parts parts = new Parts(request, caller, output, start);
            while (!parts.isComplete && output.awaitRoom()) {
                if (parts.mayReachLimit()) {
                    inTurnOnPool(output.sender, parts::sendNext);
                } else {
                    inListTurn(output.sender, parts::sendNext);
                }
            }
        }
    }

    /**
     * The values that all parts share.
     *
     * @param held the revision being read
     * @param current the store's revision, for the header
     */
    private record Start(HeldRevision held, long current) {}

    private Start start(RangeRequest request) {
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
                    return new Start(held, current);
                }
                // It was compacted just now.
            }
        }
    }

    /** How far a stream has come. One thread at a time. */
    private final class Parts {
        private final RangeRequest request;
        private final Caller caller;
        private final Output output;
        private final Start start;

        /** Where the next part begins. */
        private ByteString key;

        /** How many more keys the request's limit allows. */
        private long left;

        /** How many keys to read for the next part. */
        private long keys = FIRST_CHUNK_KEYS;

        private long delivered;
        private int target;
        boolean isComplete;

        Parts(RangeRequest request, Caller caller, Output output, Start start) {
            this.request = request;
            this.caller = caller;
            this.output = output;
            this.start = start;
            this.key = request.getKey();
            this.left = request.getLimit() > 0 ? request.getLimit() : Long.MAX_VALUE;
        }

        /**
         * Whether the next part may reach the request's limit. That part also has to count all keys
         * after it.
         */
        boolean mayReachLimit() {
            return keys >= left;
        }

        void sendNext() throws RefusedException {
            long heldRevision = start.held().revision();
            if (!output.lacksMemory()) {
                // Keep the old target after a wait for memory, because that memory was reserved for
                // it.
                target = targetFor();
            }
            try (ReadView view = start.held().read()) {
                RangeResult result =
                        part(request, key, Math.min(keys, left), heldRevision, target, view);
                auth.checkUnchanged(caller);
                int size = result.size();
                if (!result.more() || left == size) {
                    long count = delivered + rest(request, key, heldRevision, view, result);
                    isComplete =
                            trySend(chunk(start.current(), RangeBody.last(result, count)), size);
                    return;
                }
                RangeBody body = RangeBody.pairs(result);
                if (!trySend(EncodedResponse.withoutHeader(wrapped(body)), size)) {
                    return;
                }
                left -= size;
                delivered += size;
                key = UnsafeByteOperations.unsafeWrap(result.key(size - 1)).concat(KeyBytes.ZERO);
                // Double the number of keys while parts have less than half of the target size.
                keys = body.size() < target / 2 ? 2L * size : size;
            }
        }

        private boolean trySend(EncodedResponse part, int pairs) {
            boolean isSent = output.trySend(part);
            if (!isSent && pairs > 1 && output.settlesForLess()) {
                keys = pairs / 2;
            }
            return isSent;
        }
    }

    /**
     * Reads the pairs of the next part: {@code keys} of them, or fewer if they are much larger than
     * those before them.
     */
    private static RangeResult part(
            RangeRequest request,
            ByteString key,
            long keys,
            long heldRevision,
            int target,
            ReadView view) {
        RangeResult result =
                view.pieceWithin(RangeQueries.of(request, key, keys, heldRevision), 2L * target);
        while (result.size() > 1 && RangeBody.pairs(result).bytes() > 2L * target) {
            result = view.piece(RangeQueries.of(request, key, result.size() / 2, heldRevision));
        }
        return result;
    }

    /** The number of keys from {@code key} on, where the last part begins. */
    private static long rest(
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
     * The size to aim at for the next part. Parts are as long as etcd's only while responses hold
     * little memory, so that many paused clients fit into the rest.
     */
    private int targetFor() {
        long wanted = memory.chargedBytes(Use.READS) + 2L * targetBytes;
        boolean hasRoom =
                !memory.isBounded() || wanted <= memory.largestBytes() / LONG_PARTS_BUDGET_PARTS;
        return hasRoom ? targetBytes : Math.min(targetBytes, SHORT_TARGET_BYTES);
    }

    /** Builds a message of the stream whose range response has a header. */
    private EncodedResponse chunk(long revision, ResponseBody body) {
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
    private static ResponseBody wrapped(ResponseBody body) {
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
