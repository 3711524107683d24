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
import dev.plinth.server.clients.budget.Reservation;
import dev.plinth.server.clients.call.ServerStreamHandler;
import dev.plinth.server.clients.call.StreamSender;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.fair.KeyspaceShare;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.key.KeyBytes;
import dev.plinth.server.replication.member.Barrier;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.apply.RangeBody;
import dev.plinth.server.state.apply.RangeQueries;
import dev.plinth.server.state.apply.RequestValidator;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.result.DirectBody;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.result.ResponseBody;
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
 * Sends a range in parts, all at the revision of the first one, as fast as the receiver accepts
 * them.
 *
 * <p>Each part opens a new view, so a slow receiver does not pin any memory. Compactions keep the
 * revision until the last part, within the limits of {@link HeldRevision}; etcd ends the stream
 * instead. If any user's permissions change, the stream ends before the next part; etcd only checks
 * this after the last part. The number of keys per part depends on the size of the previous part,
 * but a part of several pairs is never larger than twice the target. Only the last part contains
 * the header, {@code more} and {@code count}, so all parts together equal the response of a normal
 * range.
 */
final class RangeStream implements ServerStreamHandler.Method<RangeRequest> {
    private static final long FIRST_CHUNK_KEYS = 10;
    private static final long SORTED_KEYS_MAX = 10_000;

    private final LocalMember member;
    private final KeyValueStore store;
    private final RequestValidator validator;
    private final int targetBytes;
    private final AuthStore auth;
    private final MemoryBudget memory;
    private final Semaphore turns;
    private final KeyspaceShare share;
    private final Executor reads;

    RangeStream(ServiceContext context) {
        this.auth = context.state().auth();
        this.memory = context.memory();
        this.turns = context.threads().listTurns();
        this.share = context.share();
        this.reads = context.threads().reads();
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
        LongConsumer limits = share.awaitLimits(sender.call(), request);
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
        try (Reservation reserved = new Reservation(memory, Use.READS)) {
            // One part is being sent while the next one is prepared.
            reserved.hold(Math.min(2L * targetBytes, memory.limitBytes() / 2));
            if (request.getSortTarget() == RangeRequest.SortTarget.KEY) {
                chunks(request, caller, sender);
            } else {
                sorted(request, caller, sender);
            }
        }
    }

    /**
     * Sends a sorted range as one part, or refuses it if it is too large for that. etcd sorts each
     * part by itself, and from the eleventh key on it may then skip keys or repeat them.
     */
    private void sorted(RangeRequest request, Caller caller, StreamSender sender)
            throws RefusedException, InterruptedException {
        if (!sender.awaitRoom()) {
            return;
        }
        inTurnOnPool(sender, () -> sendSorted(request, caller, sender));
    }

    private void sendSorted(RangeRequest request, Caller caller, StreamSender sender)
            throws RefusedException {
        // Without an order, a range sorts only one key more than its limit.
        long limit = request.getLimit() > 0 ? request.getLimit() : Long.MAX_VALUE;
        RangeRequest unsorted = request.toBuilder().clearSortTarget().clearKeysOnly().build();
        try (ReadView view = store.read()) {
            long keys = Math.min(limit, SORTED_KEYS_MAX - 1) + 1;
            RangeResult first = part(unsorted, request.getKey(), keys, request.getRevision(), view);
            if (first.more() && first.size() <= limit) {
                throw RefusedException.of(EtcdError.RANGE_STREAM_SORT_UNSUPPORTED);
            }
            sendWhole(request, caller, sender, view);
        }
    }

    private void sendWhole(RangeRequest request, Caller caller, StreamSender sender, ReadView view)
            throws RefusedException {
        RangeResult result = view.range(RangeQueries.of(request));
        auth.checkUnchanged(caller);
        sender.sendAtOnce(chunk(result.revision(), RangeBody.of(result)));
    }

    private interface Work {
        void run() throws RefusedException;
    }

    /** Takes no list turn: the pool limits this work, and its queue would hold up all lists. */
    private void inTurnOnPool(StreamSender sender, Work work)
            throws RefusedException, InterruptedException {
        Runnable endTurn = share.awaitPiece(sender.call(), targetBytes);
        try {
            onPool(work);
        } finally {
            endTurn.run();
        }
    }

    private void inListTurn(StreamSender sender, Work work)
            throws RefusedException, InterruptedException {
        Runnable endTurn =
                PacedRange.withListTurn(share.awaitPiece(sender.call(), targetBytes), turns);
        try {
            work.run();
        } finally {
            turns.release();
            endTurn.run();
        }
    }

    /**
     * Waits for work that may count keys. At an old revision, that visits all of them, and nothing
     * preempts the virtual threads, which all stores share.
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
                new Barrier() {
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
                        sendWhole(request, caller, sender, view);
                    }
                });
    }

    private void chunks(RangeRequest request, Caller caller, StreamSender sender)
            throws RefusedException, InterruptedException {
        Start start = start(request);
        try (var _ = start.held()) {
            Parts parts = new Parts(request, caller, sender, start);
            while (!parts.isComplete && sender.awaitRoom()) {
                if (parts.mayReachLimit()) {
                    inTurnOnPool(sender, parts::sendNext);
                } else {
                    inListTurn(sender, parts::sendNext);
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
                var _ = view.piece(RangeQueries.of(request, request.getKey(), 1, wanted));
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
        private final StreamSender sender;
        private final Start start;
        private ByteString key;
        private long left;
        private long keys = FIRST_CHUNK_KEYS;
        private long delivered;
        boolean isComplete;

        Parts(RangeRequest request, Caller caller, StreamSender sender, Start start) {
            this.request = request;
            this.caller = caller;
            this.sender = sender;
            this.start = start;
            this.key = request.getKey();
            this.left = request.getLimit() > 0 ? request.getLimit() : Long.MAX_VALUE;
        }

        /** The part that reaches the limit counts the keys after it. */
        boolean mayReachLimit() {
            return keys >= left;
        }

        void sendNext() throws RefusedException {
            long pinned = start.held().revision();
            try (ReadView view = start.held().read()) {
                RangeResult result = part(request, key, Math.min(keys, left), pinned, view);
                auth.checkUnchanged(caller);
                int size = result.size();
                left -= size;
                if (!result.more() || left == 0) {
                    long count = delivered + rest(request, key, pinned, view, result);
                    sender.sendAtOnce(chunk(start.current(), RangeBody.last(result, count)));
                    isComplete = true;
                    return;
                }
                RangeBody body = RangeBody.pairs(result);
                sender.sendAtOnce(EncodedResponse.withoutHeader(wrapped(body)));
                delivered += size;
                key = UnsafeByteOperations.unsafeWrap(result.key(size - 1)).concat(KeyBytes.ZERO);
                keys = nextKeys(size, body.size());
            }
        }
    }

    /**
     * Reads the pairs of the next part: {@code keys} of them, or fewer if they are much larger than
     * those before them.
     */
    private RangeResult part(
            RangeRequest request, ByteString key, long keys, long pinned, ReadView view) {
        RangeResult result =
                view.pieceWithin(RangeQueries.of(request, key, keys, pinned), 2L * targetBytes);
        while (result.size() > 1 && RangeBody.pairs(result).bytes() > 2L * targetBytes) {
            result = view.piece(RangeQueries.of(request, key, result.size() / 2, pinned));
        }
        return result;
    }

    /** The number of keys from {@code key} on, where the last part begins. */
    private static long rest(
            RangeRequest request, ByteString key, long pinned, ReadView view, RangeResult last) {
        return last.more()
                ? view.range(
                                RangeQueries.of(
                                        request.toBuilder().setCountOnly(true).build(),
                                        key,
                                        0,
                                        pinned))
                        .count()
                : last.count();
    }

    private long nextKeys(long keys, long bytes) {
        return bytes < targetBytes / 2 ? keys * 2 : keys;
    }

    /** A message whose range response has a header. */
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
            writeTo(out, null);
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
