package dev.plinth.server.clients.api.kv;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.WireFormat;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.ResponseOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.mvcc.HeldRevision;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.ReadView;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.encoding.ResponsePacer;
import dev.plinth.server.state.apply.RangeBody;
import dev.plinth.server.state.apply.RangeQueries;
import dev.plinth.server.state.apply.RangeSize;
import java.io.IOException;
import java.nio.channels.WritableByteChannel;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The body of a long response to a transaction that only reads.
 *
 * <p>The transaction runs as its {@link #outline}, in which the ranges only count their keys. That
 * decides the branch and finds all errors. The key-value pairs are read while they are sent, one
 * {@link PacedRange} after another. Ranges that are not in key order stay in the outline as they
 * are.
 */
final class PacedTxn implements ResponsePacer.Body {
    /**
     * The response to one range.
     *
     * @param head the whole response, or only its header if {@code pairs} follows
     * @param bytes the size of the whole response
     */
    private record RangePart(RangeResponse head, @Nullable PacedRange pairs, long bytes) {}

    /** The fields of the response that come before the ranges. */
    private final TxnResponse head;

    private final List<RangePart> parts = new ArrayList<>();
    private long bytes;

    private PacedTxn(boolean succeeded) {
        head = TxnResponse.newBuilder().setSucceeded(succeeded).build();
        bytes = head.getSerializedSize();
    }

    /**
     * Returns a copy of the transaction with {@code count_only} set on each range whose pairs can
     * be read later.
     */
    static TxnRequest outline(TxnRequest request) {
        TxnRequest.Builder outline = request.toBuilder();
        outline.getSuccessBuilderList().forEach(PacedTxn::onlyCount);
        outline.getFailureBuilderList().forEach(PacedTxn::onlyCount);
        return outline.build();
    }

    private static void onlyCount(RequestOp.Builder op) {
        if (op.hasRequestRange() && isPaced(op.getRequestRange())) {
            op.getRequestRangeBuilder().setCountOnly(true);
        }
    }

    private static boolean isPaced(RangeRequest range) {
        return !range.getCountOnly() && RangeQueries.isInKeyOrder(RangeQueries.of(range));
    }

    /**
     * Measures the pairs, and holds their revisions until the body is written or closed.
     *
     * @param outlineResponse the response to the {@link #outline}, from the same view
     * @return null if a revision was compacted just now
     */
    static @Nullable PacedTxn of(
            ServiceContext context,
            TxnRequest request,
            TxnResponse outlineResponse,
            ReadView view,
            KvCall call) {
        List<RequestOp> branch =
                outlineResponse.getSucceeded()
                        ? request.getSuccessList()
                        : request.getFailureList();
        PacedTxn txn = new PacedTxn(outlineResponse.getSucceeded());
        boolean isComplete = false;
        try {
            for (int i = 0; i < branch.size(); i++) {
                RangeResponse counted = outlineResponse.getResponses(i).getResponseRange();
                RangePart part =
                        measureRange(context, branch.get(i).getRequestRange(), counted, view, call);
                if (part == null) {
                    return null;
                }
                txn.parts.add(part);
                // The range's response is a field of a ResponseOp, which is a field of the
                // TxnResponse.
                txn.bytes += fieldBytes(fieldBytes(part.bytes()));
            }
            isComplete = true;
            return txn;
        } finally {
            if (!isComplete) {
                txn.close();
            }
        }
    }

    /** Measures one range, and holds its revision. Returns null if that was compacted just now. */
    private static @Nullable RangePart measureRange(
            ServiceContext context,
            RangeRequest range,
            RangeResponse counted,
            ReadView view,
            KvCall call) {
        RangeQuery query =
                RangeQueries.withLeasesIf(
                        context.state().member()::showsLeasesOfKeys, RangeQueries.of(range));
        RangeSize size = new RangeSize(query);
        do {
            call.throwIfCancelled();
        } while (isPaced(range) && size.addPiece(view));
        if (size.pairs() == 0) {
            // The range has no pairs to read later, so the outline's response is complete.
            return new RangePart(counted, /* pairs= */ null, counted.getSerializedSize());
        }
        RangeResponse header = RangeResponse.newBuilder().setHeader(counted.getHeader()).build();
        var firstPass =
                new PacedRange.FirstPass(
                        size,
                        RangeBody.tail(size.more(), counted.getCount()),
                        /* keys= */ List.of());
        long bytes = header.getSerializedSize() + firstPass.sizeWithoutHeader();
        if (bytes > Integer.MAX_VALUE) {
            // The caller refuses such a response by its size.
            return new RangePart(header, /* pairs= */ null, bytes);
        }
        long revision = range.getRevision() > 0 ? range.getRevision() : view.revision();
        HeldRevision held = context.state().store().hold(revision);
        return held == null
                ? null
                : new RangePart(
                        header, new PacedRange(context, range, held, firstPass, call), bytes);
    }

    /** The size of a field with a one-byte tag and a length. */
    private static long fieldBytes(long contentBytes) {
        return 1 + CodedOutputStream.computeUInt64SizeNoTag(contentBytes) + contentBytes;
    }

    /** The most memory that the pairs take at a time while this body is sent. */
    long memoryPerPiece() {
        long largestBytes = 0;
        for (RangePart part : parts) {
            if (part.pairs() != null) {
                largestBytes = Math.max(largestBytes, part.pairs().memoryPerPiece());
            }
        }
        return Math.min(largestBytes, bytes);
    }

    /** Like {@link #size}, but also works for a body that is too large for a message. */
    long sizeAsLong() {
        return bytes;
    }

    @Override
    public int size() {
        return Math.toIntExact(bytes);
    }

    @Override
    public void writeTo(CodedOutputStream out) throws IOException {
        writeTo(out, (WritableByteChannel) null);
    }

    @Override
    public void writeTo(CodedOutputStream out, @Nullable WritableByteChannel direct)
            throws IOException {
        write(out, pairs -> pairs.writeTo(out, direct));
    }

    @Override
    public void writeTo(CodedOutputStream out, ResponsePacer receiver) throws IOException {
        write(out, pairs -> pairs.writeTo(out, receiver));
    }

    /** Writes the pairs of one range, either to a gRPC client or to the gateway. */
    private interface PairWriter {
        void write(PacedRange pairs) throws IOException;
    }

    private void write(CodedOutputStream out, PairWriter writer) throws IOException {
        try {
            head.writeTo(out);
            for (RangePart part : parts) {
                writeTagAndLength(
                        out, TxnResponse.RESPONSES_FIELD_NUMBER, fieldBytes(part.bytes()));
                writeTagAndLength(out, ResponseOp.RESPONSE_RANGE_FIELD_NUMBER, part.bytes());
                part.head().writeTo(out);
                if (part.pairs() != null) {
                    writer.write(part.pairs());
                }
            }
        } finally {
            close();
        }
    }

    private static void writeTagAndLength(CodedOutputStream out, int field, long contentBytes)
            throws IOException {
        out.writeTag(field, WireFormat.WIRETYPE_LENGTH_DELIMITED);
        out.writeUInt64NoTag(contentBytes);
    }

    @Override
    public void close() {
        for (RangePart part : parts) {
            if (part.pairs() != null) {
                part.pairs().close();
            }
        }
    }
}
