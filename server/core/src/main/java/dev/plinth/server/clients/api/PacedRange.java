package dev.plinth.server.clients.api;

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
 * The body of a long range response. It reads the range a second time, part by part, as fast as the
 * receiver accepts it. Names in the code call a part a <em>piece</em>, and a <em>pair</em> is a key
 * with its value.
 *
 * <p>gRPC needs the size before a message, so a first pass has already determined it. The content
 * of a range at a certain revision never changes, so each part can be read through a new view. A
 * view is a pinned state of the store, and holds memory while it is open. None stays open during
 * the wait for a slow receiver. Compactions keep the revision until the response is complete,
 * within the limits of {@link HeldRevision}.
 *
 * <p>If there are many long lists, they take turns at preparing their next part. So they leave CPU
 * time for shorter requests.
 *
 * <p>It has one part in memory at a time. A part ends after {@value #PIECE_KEYS} keys, or with the
 * pair that reaches {@value #PIECE_BYTES} bytes. If the first pair of a part is longer, it is read
 * in several parts. A response that is not in key order also keeps its keys, and reads one pair at
 * a time.
 */
public final class PacedRange implements ResponsePacer.Body {
    /** A gRPC response below this size is always built in memory as a whole. */
    private static final int BODY_BYTES_MIN = 1 << 20;

    /**
     * A response above this size is never built in memory as a whole, if it can be read in parts.
     */
    private static final int WHOLE_BYTES_MAX = 3 << 20;

    /**
     * The memory needed in addition to a part: what the stream may still have to send when it takes
     * the next part, and that part's keys.
     */
    private static final int BESIDE_PIECE_BYTES = 64 << 10;

    // A response between the two sizes above is built as a whole while all responses together take
    // at most 16 MiB, and at most an eighth of the memory budget.
    private static final long AT_ONCE_BYTES_MAX = 16 << 20;
    private static final int AT_ONCE_BUDGET_PARTS = 8;

    private static final int PIECE_KEYS = 256;
    private static final int PIECE_BYTES = 512 << 10;

    /**
     * Size of the parts for clients of the JSON gateway; shorter responses are built in memory. The
     * parts are small, because many of these responses may wait for slow clients at the same time.
     * For gRPC, {@link UnreadResponses} limits that.
     */
    private static final int GATEWAY_PIECE_BYTES = 128 << 10;

    /**
     * What the first pass has found.
     *
     * @param tail the fields after the pairs
     * @param keys the keys in the order of the response; empty if that is the key order
     */
    public record Found(RangeSize size, ResponseBody tail, List<byte[]> keys) {
        /** The size of the response without its header. */
        public long bytes() {
            return size.bytes() + tail.size();
        }
    }

    private final HeldRevision held;
    private final RangeRequest request;
    private final Found found;
    private final int size;
    private final int pairs;
    private final ResponsePacer pace;

    /**
     * The <i>list turns</i>, which limit how many long responses prepare a part at the same time.
     */
    private final Semaphore turns;

    private final MemoryBudget memory;

    /**
     * @param held the revision being read; released when the response is complete or closed
     * @param pace the call, which gives the scheduler's turns and tells when a gRPC client has room
     */
    public PacedRange(
            ServiceContext context,
            RangeRequest request,
            HeldRevision held,
            Found found,
            ResponsePacer pace) {
        this.held = held;
        this.turns = context.threads().listTurns();
        this.memory = context.memory();
        // A response that is not in key order reads its kept keys one by one, so it needs no range
        // end.
        this.request =
                found.keys().isEmpty() ? request : request.toBuilder().clearRangeEnd().build();
        this.found = found;
        this.size = Math.toIntExact(found.bytes());
        this.pairs = Math.toIntExact(found.size().pairs());
        this.pace = pace;
    }

    /**
     * Whether a response should be sent in parts, which costs a second pass over the range. A
     * response of 1 to 3 MiB is built in memory instead while all responses together hold little
     * memory, because that is faster.
     *
     * @param ofGateway whether it is for the gateway
     */
    public static boolean suits(long bodyBytes, boolean ofGateway, MemoryBudget memory) {
        if (ofGateway) {
            return bodyBytes >= GATEWAY_PIECE_BYTES;
        }
        long room = Math.min(AT_ONCE_BYTES_MAX, memory.limitBytes() / AT_ONCE_BUDGET_PARTS);
        return bodyBytes > WHOLE_BYTES_MAX
                || (bodyBytes >= BODY_BYTES_MIN
                        && memory.chargedBytes(Use.READS) + bodyBytes > room);
    }

    /** How much memory the parts of a response take at a time. */
    public static int pieceBytes(int largestPairBytes) {
        return PIECE_BYTES + largestPairBytes + BESIDE_PIECE_BYTES;
    }

    int pieceBytes() {
        return pieceBytes(found.size().largestPairBytes());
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
        write(out, direct, pace, PIECE_BYTES);
    }

    /**
     * Writes the body for the JSON gateway. The call may have ended already, and its memory charge
     * with it, so this charges the memory again.
     */
    @Override
    public void writeTo(CodedOutputStream out, ResponsePacer receiver) throws IOException {
        int bytes = pieceBytes();
        memory.chargeBacklog(Use.READS, bytes);
        try {
            write(out, /* direct= */ null, receiver, GATEWAY_PIECE_BYTES);
        } finally {
            memory.releaseBacklog(Use.READS, bytes);
        }
    }

    @Override
    public void close() {
        held.close();
    }

    private void write(
            CodedOutputStream out,
            @Nullable WritableByteChannel direct,
            ResponsePacer receiver,
            int bytesMax)
            throws IOException {
        try (held) {
            writePieces(out, direct, receiver, bytesMax);
        }
    }

    private void writePieces(
            CodedOutputStream out,
            @Nullable WritableByteChannel direct,
            ResponsePacer receiver,
            int bytesMax)
            throws IOException {
        long revision = held.revision();
        ByteString key = request.getKey();
        int left = pairs;
        // How many bytes are written of a pair that needs several parts.
        int writtenOfPair = 0;
        // A pair that is read costs time even if it does not fit into the part. So read about as
        // many as fit, going by their average size.
        int keysPerPart = Math.clamp((long) bytesMax * pairs / size + 1, 1, PIECE_KEYS);
        while (left > 0) {
            out.flush();
            Runnable endTurn = awaitTurn(receiver, Math.min(size, bytesMax));
            try (ReadView view = held.read()) {
                if (!found.keys().isEmpty()) {
                    key = UnsafeByteOperations.unsafeWrap(found.keys().get(pairs - left));
                }
                RangeQuery next =
                        RangeQueries.with(
                                found.size().keys(),
                                RangeQueries.of(
                                        request, key, Math.min(left, keysPerPart), revision));
                RangeResult piece = view.pieceWithin(next, bytesMax);
                if (piece.size() == 0) {
                    throw new IOException("a range has changed at revision " + revision);
                }
                int written = 1;
                if (piece.encodedSize(0) > bytesMax) {
                    keysPerPart = 1;
                    writtenOfPair = RangeBody.writePart(piece, writtenOfPair, bytesMax, out);
                    if (writtenOfPair < piece.encodedSize(0)) {
                        continue;
                    }
                    writtenOfPair = 0;
                } else {
                    written = RangeBody.writePairs(piece, bytesMax, out, direct);
                    keysPerPart =
                            written < piece.size()
                                    ? written
                                    : Math.min(2 * keysPerPart, PIECE_KEYS);
                }
                left -= written;
                // Continue at the smallest key after the last one that was written.
                key = UnsafeByteOperations.unsafeWrap(piece.key(written - 1)).concat(KeyBytes.ZERO);
            } catch (MvccException compacted) {
                throw new IOException("delayed a compaction for too long", compacted);
            } finally {
                turns.release();
                endTurn.run();
            }
        }
        found.tail().writeTo(out);
    }

    /**
     * Blocks until one of the list turns is free, for a caller that has its turn in the scheduler
     * already. If the wait is interrupted, this ends the scheduler's turn.
     *
     * @param endTurn ends the scheduler's turn
     * @return {@code endTurn}
     */
    static Runnable withListTurn(Runnable endTurn, Semaphore turns) throws InterruptedException {
        try {
            turns.acquire();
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
            return withListTurn(pace.awaitTurn(bytes), turns);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("the server is stopping");
        }
    }
}
