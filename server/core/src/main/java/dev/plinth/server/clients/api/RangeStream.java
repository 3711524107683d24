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
import java.util.concurrent.CountDownLatch;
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

    RangeStream(ServiceContext context) {
        this.auth = context.state().auth();
        this.memory = context.memory();
        this.turns = context.threads().listTurns();
        this.share = context.share();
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

    private Runnable awaitTurn(StreamSender sender) throws InterruptedException {
        return PacedRange.withListTurn(share.awaitPiece(sender.call(), targetBytes), turns);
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
        // Without an order, a range sorts only one key more than its limit.
        long limit = request.getLimit() > 0 ? request.getLimit() : Long.MAX_VALUE;
        RangeRequest unsorted = request.toBuilder().clearSortTarget().clearKeysOnly().build();
        Runnable endTurn = awaitTurn(sender);
        try (ReadView view = store.read()) {
            long keys = Math.min(limit, SORTED_KEYS_MAX - 1) + 1;
            RangeResult first = part(unsorted, request.getKey(), keys, request.getRevision(), view);
            if (first.more() && first.size() <= limit) {
                throw RefusedException.of(EtcdError.RANGE_STREAM_SORT_UNSUPPORTED);
            }
            RangeResult result = view.range(RangeQueries.of(request));
            auth.checkUnchanged(caller);
            sender.send(chunk(result.revision(), RangeBody.of(result)));
        } finally {
            turns.release();
            endTurn.run();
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
        Runnable endTurn = share.awaitPiece(sender.call(), targetBytes);
        try (ReadView view = store.read()) {
            RangeResult result = view.range(RangeQueries.of(request));
            auth.checkUnchanged(caller);
            sender.send(chunk(result.revision(), RangeBody.of(result)));
        } finally {
            endTurn.run();
        }
    }

    private void chunks(RangeRequest request, Caller caller, StreamSender sender)
            throws RefusedException, InterruptedException {
        Start start = start(request);
        try (HeldRevision held = start.held()) {
            chunks(request, caller, sender, held, start.current());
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

    private void chunks(
            RangeRequest request,
            Caller caller,
            StreamSender sender,
            HeldRevision held,
            long headerRevision)
            throws RefusedException, InterruptedException {
        ByteString key = request.getKey();
        long pinned = held.revision();
        long left = request.getLimit() > 0 ? request.getLimit() : Long.MAX_VALUE;
        long keys = FIRST_CHUNK_KEYS;
        long delivered = 0;
        while (sender.awaitRoom()) {
            keys = Math.min(keys, left);
            Runnable endTurn = awaitTurn(sender);
            try (ReadView view = held.read()) {
                RangeResult result = part(request, key, keys, pinned, view);
                auth.checkUnchanged(caller);
                int size = result.size();
                left -= size;
                if (!result.more() || left == 0) {
                    sender.send(
                            chunk(
                                    headerRevision,
                                    RangeBody.last(
                                            result,
                                            delivered + rest(request, key, pinned, view, result))));
                    return;
                }
                RangeBody body = RangeBody.pairs(result);
                sender.send(EncodedResponse.withoutHeader(wrapped(body)));
                delivered += size;
                key = UnsafeByteOperations.unsafeWrap(result.key(size - 1)).concat(KeyBytes.ZERO);
                keys = nextKeys(size, body.size());
            } finally {
                turns.release();
                endTurn.run();
            }
        }
    }

    /**
     * Reads the pairs of the next part: {@code keys} of them, or fewer if they are much larger than
     * those before them.
     */
    private RangeResult part(
            RangeRequest request, ByteString key, long keys, long pinned, ReadView view) {
        RangeResult result = view.piece(RangeQueries.of(request, key, keys, pinned));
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
