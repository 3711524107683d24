package dev.plinth.server.state.apply;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.WireFormat;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.server.state.result.DirectBody;
import dev.plinth.server.state.result.ResponseBody;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import org.jspecify.annotations.Nullable;

/**
 * The body of a range response, built from the bytes of the stored key-value pairs.
 *
 * <p>The database stores each pair as an encoded {@code mvccpb.KeyValue}. The body consists of a
 * tag, a length and these bytes for each pair, followed by {@code more} and {@code count}. No pair
 * is decoded. Write the body before closing the view from which the result was read. The body
 * copies nothing from the result until it is written.
 */
public final class RangeBody implements DirectBody {
    /**
     * Pairs of at least this size bypass the encoder and go straight to the channel. For shorter
     * ones, another copy costs less than flushing the encoder.
     */
    private static final int DIRECT_BYTES_MIN = 1024;

    private final RangeResult result;
    private final Tail tail;
    private final long bytes;

    private RangeBody(RangeResult result, boolean more, long count) {
        this.result = result;
        this.tail = new Tail(more, count);
        this.bytes = pairsSize(result) + tail.size();
    }

    /** The body of a complete response. */
    public static RangeBody of(RangeResult result) {
        return new RangeBody(result, result.more(), result.count());
    }

    /**
     * A part of a response that is not the last one. It has only the pairs, without the fields
     * {@code more} and {@code count}.
     */
    public static RangeBody pairsOnly(RangeResult result) {
        return new RangeBody(result, /* more= */ false, /* count= */ 0);
    }

    /** The last part of a response, with the number of keys in the whole interval. */
    public static RangeBody lastPart(RangeResult result, long count) {
        return new RangeBody(result, result.more(), count);
    }

    /** The fields that follow the pairs of a response. */
    public static ResponseBody tail(boolean more, long count) {
        return new Tail(more, count);
    }

    /**
     * The encoded size. Unlike {@link #size}, this also works for a body that is too large for a
     * message.
     */
    public long bytes() {
        return bytes;
    }

    /**
     * {@inheritDoc}
     *
     * @throws ArithmeticException if the body is too large for a message
     */
    @Override
    public int size() {
        return Math.toIntExact(bytes);
    }

    @Override
    public void writeTo(CodedOutputStream out) throws IOException {
        writeTo(out, /* direct= */ null);
    }

    @Override
    public void writeTo(CodedOutputStream out, @Nullable WritableByteChannel direct)
            throws IOException {
        int _ = writePairs(result, Integer.MAX_VALUE, out, direct);
        tail.writeTo(out);
    }

    /**
     * Writes the first pairs of a result: at least one, then more until {@code bytesMax} is
     * reached.
     *
     * @param direct the channel to the same destination as {@code out}, to which long pairs are
     *     written without a copy in the encoder; null to write everything to {@code out}
     * @return how many pairs were written
     */
    public static int writePairs(
            RangeResult result,
            int bytesMax,
            CodedOutputStream out,
            @Nullable WritableByteChannel direct)
            throws IOException {
        int pairs = result.size();
        long bytes = 0;
        int written = 0;
        while (written < pairs && bytes < bytesMax) {
            bytes += result.encodedSize(written);
            writeTagAndLength(result, written, out);
            ByteBuffer pair = result.encoded(written++).asByteBuffer();
            if (written < pairs && bytes < bytesMax) {
                write(pair, out, direct);
            } else {
                // This is the last pair to write.
                writeAndVerifyPages(result, pair, out, direct);
            }
        }
        return written;
    }

    private static void write(
            ByteBuffer bytes, CodedOutputStream out, @Nullable WritableByteChannel direct)
            throws IOException {
        if (direct == null || bytes.remaining() < DIRECT_BYTES_MIN) {
            out.writeRawBytes(bytes);
        } else {
            out.flush();
            var _ = direct.write(bytes);
        }
    }

    /**
     * Writes a pair, but holds back its last byte until we know that all bytes came from intact
     * pages. That byte may complete a message whose other bytes are already on their way to the
     * client.
     */
    private static void writeAndVerifyPages(
            RangeResult result,
            ByteBuffer bytes,
            CodedOutputStream out,
            @Nullable WritableByteChannel direct)
            throws IOException {
        int last = bytes.limit() - 1;
        byte withheld = bytes.get(last);
        write(bytes.slice(0, last), out, direct);
        result.recheck();
        out.writeRawByte(withheld);
    }

    private static void writeTagAndLength(RangeResult result, int pair, CodedOutputStream out)
            throws IOException {
        out.writeTag(RangeResponse.KVS_FIELD_NUMBER, WireFormat.WIRETYPE_LENGTH_DELIMITED);
        out.writeUInt32NoTag(result.encodedSize(pair));
    }

    /**
     * Writes a part of the first pair of a result.
     *
     * @param from how many bytes of the pair were written by earlier calls
     * @return how many bytes of the pair were written in all, including those of earlier calls
     */
    public static int writePartOfFirstPair(
            RangeResult result, int from, int bytesMax, CodedOutputStream out) throws IOException {
        if (from == 0) {
            writeTagAndLength(result, 0, out);
        }
        int part = Math.min(bytesMax, result.encodedSize(0) - from);
        writeAndVerifyPages(
                result,
                result.encoded(0).asSlice(from, part).asByteBuffer(),
                out,
                /* direct= */ null);
        return from + part;
    }

    private static long pairsSize(RangeResult result) {
        long size = 0;
        int pairs = result.size();
        for (int i = 0; i < pairs; i++) {
            int encoded = result.encodedSize(i);
            size += 1L + CodedOutputStream.computeUInt32SizeNoTag(encoded) + encoded;
        }
        return size;
    }

    /** The fields after the pairs. */
    private record Tail(boolean more, long count) implements ResponseBody {
        @Override
        public int size() {
            return (more
                            ? CodedOutputStream.computeBoolSize(
                                    RangeResponse.MORE_FIELD_NUMBER, true)
                            : 0)
                    + (count != 0
                            ? CodedOutputStream.computeInt64Size(
                                    RangeResponse.COUNT_FIELD_NUMBER, count)
                            : 0);
        }

        @Override
        public void writeTo(CodedOutputStream out) throws IOException {
            if (more) {
                out.writeBool(RangeResponse.MORE_FIELD_NUMBER, true);
            }
            if (count != 0) {
                out.writeInt64(RangeResponse.COUNT_FIELD_NUMBER, count);
            }
        }
    }
}
