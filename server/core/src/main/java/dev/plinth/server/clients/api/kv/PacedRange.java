package dev.plinth.server.clients.api.kv;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.UnsafeByteOperations;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.mvcc.HeldRevision;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;
import dev.plinth.mvcc.error.MvccException;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.clients.call.UnreadResponses;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.encoding.ResponsePacer;
import dev.plinth.server.key.KeyBytes;
import dev.plinth.server.state.apply.RangeBody;
import dev.plinth.server.state.apply.RangeQueries;
import dev.plinth.server.state.apply.RangeSize;
import dev.plinth.server.state.result.ResponseBody;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.channels.WritableByteChannel;
import java.util.List;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * The body of a long range response. It reads the range a second time, piece by piece, as fast as
 * the receiver accepts it. A <em>pair</em> is a key with its value.
 *
 * <p>gRPC needs the size before a message, so a first pass has already determined it. The content
 * of a range at a certain revision never changes, so each piece can be read through a new view. A
 * view is a pinned state of the store, and holds memory while it is open. None stays open during
 * the wait for a slow receiver. Compactions keep the revision until the response is complete,
 * within the limits of {@link HeldRevision}.
 *
 * <p>If there are many long responses, they take turns at preparing their next piece. So they leave
 * CPU time for shorter requests.
 *
 * <p>A response has one piece in memory at a time. A piece ends after {@value #PIECE_KEYS} keys, or
 * with the pair that reaches {@value #PIECE_BYTES} bytes. If the first pair of a piece is longer
 * than that, it is split over several pieces. A response that is not in key order also keeps its
 * keys, and reads one pair at a time.
 */
public final class PacedRange implements ResponsePacer.Body {
    /** A gRPC response below this size is always built in memory as a whole. */
    private static final int PACED_BYTES_MIN = 1 << 20;

    /**
     * A response above this size is never built in memory as a whole, if it can be read in pieces.
     */
    private static final int WHOLE_BYTES_MAX = 3 << 20;

    /**
     * The memory needed in addition to a piece. It covers the piece's keys, and the bytes that are
     * still unsent when the stream takes the piece.
     */
    private static final int PIECE_OVERHEAD_BYTES = 64 << 10;

    // A response between the two sizes above is built as a whole while all responses together take
    // at most 16 MiB, and at most an eighth of the memory budget.
    private static final long ALL_RESPONSES_BYTES_MAX = 16 << 20;
    private static final int ALL_RESPONSES_BUDGET_DIVISOR = 8;

    private static final int PIECE_KEYS = 256;
    private static final int PIECE_BYTES = 512 << 10;

    /**
     * Size of the pieces for clients of the JSON gateway; shorter responses are built in memory.
     * The pieces are small, because many of these responses may wait for slow clients at the same
     * time. For gRPC, {@link UnreadResponses} limits the waiting responses.
     */
    private static final int GATEWAY_PIECE_BYTES = 128 << 10;

    /**
     * What the first pass has found.
     *
     * @param tail the fields after the pairs
     * @param keys the keys in the order of the response; empty if that is the key order
     */
    public record FirstPass(RangeSize size, ResponseBody tail, List<byte[]> keys) {
        /** The size of the response without its header. */
        public long sizeWithoutHeader() {
            return size.bytes() + tail.size();
        }
    }

    private final HeldRevision heldRevision;
    private final RangeRequest request;
    private final FirstPass firstPass;
    private final int size;
    private final int pairCount;
    private final ResponsePacer callPacer;

    /**
     * The <i>list turns</i>, which limit how many long responses prepare a piece at the same time.
     */
    private final Semaphore listTurns;

    private final MemoryBudget memory;

    /**
     * @param heldRevision the revision being read; released when the response is complete or closed
     * @param callPacer gets the call's turns from the scheduler, and tells when a gRPC client can
     *     take more data
     */
    public PacedRange(
            ServiceContext context,
            RangeRequest request,
            HeldRevision heldRevision,
            FirstPass firstPass,
            ResponsePacer callPacer) {
        this.heldRevision = heldRevision;
        this.listTurns = context.threads().longListPermits();
        this.memory = context.memory();
        // A response that is not in key order reads its kept keys one by one, so it needs no range
        // end.
        this.request =
                firstPass.keys().isEmpty() ? request : request.toBuilder().clearRangeEnd().build();
        this.firstPass = firstPass;
        this.size = Math.toIntExact(firstPass.sizeWithoutHeader());
        this.pairCount = Math.toIntExact(firstPass.size().pairs());
        this.callPacer = callPacer;
    }

    /**
     * Whether a response should be sent in pieces, which costs a second pass over the range. A
     * response of 1 to 3 MiB is built in memory instead while all responses together hold little
     * memory, because that is faster.
     *
     * @param isForGateway whether it is for the gateway
     */
    public static boolean shouldPace(long bodyBytes, boolean isForGateway, MemoryBudget memory) {
        if (isForGateway) {
            return bodyBytes >= GATEWAY_PIECE_BYTES;
        }
        long room =
                Math.min(
                        ALL_RESPONSES_BYTES_MAX,
                        memory.limitBytes() / ALL_RESPONSES_BUDGET_DIVISOR);
        return bodyBytes > WHOLE_BYTES_MAX
                || (bodyBytes >= PACED_BYTES_MIN
                        && memory.chargedBytes(Use.READS) + bodyBytes > room);
    }

    /** How much memory a response takes at a time while it is sent in pieces. */
    public static int memoryPerPiece(int largestPairBytes) {
        return PIECE_BYTES + largestPairBytes + PIECE_OVERHEAD_BYTES;
    }

    int memoryPerPiece() {
        return memoryPerPiece(firstPass.size().largestPairBytes());
    }

    @Override
    public int size() {
        return size;
    }

    @Override
    public void writeTo(CodedOutputStream out) throws IOException {
        writeTo(out, (WritableByteChannel) null);
    }

    @Override
    public void writeTo(CodedOutputStream out, @Nullable WritableByteChannel direct)
            throws IOException {
        write(out, direct, callPacer, PIECE_BYTES);
    }

    /**
     * Writes the body for the JSON gateway. The call may have ended already, and its memory charge
     * with it, so this charges the memory again.
     */
    @Override
    public void writeTo(CodedOutputStream out, ResponsePacer receiver) throws IOException {
        int bytes = memoryPerPiece();
        memory.backlog().charge(Use.READS, bytes);
        try {
            write(out, /* direct= */ null, receiver, GATEWAY_PIECE_BYTES);
        } finally {
            memory.backlog().release(Use.READS, bytes);
        }
    }

    @Override
    public void close() {
        heldRevision.close();
    }

    private void write(
            CodedOutputStream out,
            @Nullable WritableByteChannel direct,
            ResponsePacer receiver,
            int bytesMax)
            throws IOException {
        try (heldRevision) {
            writePieces(out, direct, receiver, bytesMax);
        }
    }

    private void writePieces(
            CodedOutputStream out,
            @Nullable WritableByteChannel direct,
            ResponsePacer receiver,
            int bytesMax)
            throws IOException {
        long revision = heldRevision.revision();
        ByteString key = request.getKey();
        int pairsLeft = pairCount;
        // If a pair needs several pieces: how many of its bytes are already written.
        int writtenOfPair = 0;
        // A pair that is read costs time even if it does not fit into the piece. So read about as
        // many as fit, going by their average size.
        int keysPerPiece = Math.clamp((long) bytesMax * pairCount / size + 1, 1, PIECE_KEYS);
        while (pairsLeft > 0) {
            out.flush();
            Runnable endTurn = awaitTurn(receiver, Math.min(size, bytesMax));
            try (ReadView view = heldRevision.read()) {
                if (!firstPass.keys().isEmpty()) {
                    key =
                            UnsafeByteOperations.unsafeWrap(
                                    firstPass.keys().get(pairCount - pairsLeft));
                }
                RangeQuery next =
                        RangeQueries.withKeysOnly(
                                firstPass.size().keysOnly(),
                                RangeQueries.of(
                                        request, key, Math.min(pairsLeft, keysPerPiece), revision));
                RangeResult piece = view.pieceWithin(next, bytesMax);
                if (piece.size() == 0) {
                    throw new IOException("a range has changed at revision " + revision);
                }
                int pairsWritten = 1;
                if (piece.encodedSize(0) > bytesMax) {
                    keysPerPiece = 1;
                    writtenOfPair =
                            RangeBody.writePartOfFirstPair(piece, writtenOfPair, bytesMax, out);
                    if (writtenOfPair < piece.encodedSize(0)) {
                        continue;
                    }
                    writtenOfPair = 0;
                } else {
                    pairsWritten = RangeBody.writePairs(piece, bytesMax, out, direct);
                    keysPerPiece =
                            pairsWritten < piece.size()
                                    ? pairsWritten
                                    : Math.min(2 * keysPerPiece, PIECE_KEYS);
                }
                pairsLeft -= pairsWritten;
                // Continue at the smallest key after the last one that was written.
                key =
                        UnsafeByteOperations.unsafeWrap(piece.key(pairsWritten - 1))
                                .concat(KeyBytes.ZERO);
            } catch (MvccException compacted) {
                throw new IOException("delayed a compaction for too long", compacted);
            } finally {
                listTurns.release();
                endTurn.run();
            }
        }
        firstPass.tail().writeTo(out);
    }

    /**
     * Blocks until one of the list turns is free, for a caller that has its turn in the scheduler
     * already. If the wait is interrupted, this ends the scheduler's turn.
     *
     * @param endTurn ends the scheduler's turn
     * @return {@code endTurn}
     */
    static Runnable acquireListTurn(Runnable endTurn, Semaphore listTurns)
            throws InterruptedException {
        try {
            listTurns.acquire();
            return endTurn;
        } catch (InterruptedException e) {
            endTurn.run();
            throw e;
        }
    }

    /**
     * Waits until the receiver has room, and only then for the scheduler's turn and a list turn, so
     * that a slow receiver blocks neither. Returns the action that ends the scheduler's turn.
     */
    private Runnable awaitTurn(ResponsePacer receiver, int bytes) throws IOException {
        try {
            if (!receiver.awaitRoom()) {
                throw new IOException("the receiver has disconnected");
            }
            return acquireListTurn(callPacer.awaitTurn(bytes), listTurns);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("the server is stopping");
        }
    }
}
