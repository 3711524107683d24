package dev.plinth.server.clients.encoding;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.MessageLite;
import com.google.protobuf.UnsafeByteOperations;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.server.clients.activity.EndedCall;
import dev.plinth.server.rpc.EncodableMessage;
import dev.plinth.server.state.result.DirectBody;
import dev.plinth.server.state.result.ResponseBody;
import dev.plinth.server.state.result.WireFields;
import io.grpc.Status;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.WritableByteChannel;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A response of etcd's API that writes itself in protobuf's encoding: the four numbers of the
 * {@code ResponseHeader}, followed by the body.
 *
 * <pre>
 *  +------+--------+-----------------------------------------------+------+
 *  | 0x0A | length | 1 cluster id, 2 member id, 3 revision, 4 term | body |
 *  +------+--------+-----------------------------------------------+------+
 *  field 1, the header; numbers that are 0 are omitted              fields 2…
 * </pre>
 *
 * <p>It is written once, directly to the socket's buffer, without creating a header object. The
 * term is the current one at the time of creation.
 */
public final class EncodedResponse implements EncodableMessage {
    private static final int HEADER_FIELD = 1;
    private static final int BUFFER_BYTES = 4096;
    private static final int PACED_BUFFER_BYTES = 16 << 10;

    /**
     * The buffer size for a message with a {@link #sharedTail}. Only the few bytes before the tail
     * need to be buffered.
     */
    private static final int HEAD_BUFFER_BYTES = 128;

    /** Largest size of the header's field: its tag and length, and four numbers with their tags. */
    public static final int HEADER_BYTES_MAX = 2 + 4 * (1 + 10);

    private final boolean hasHeader;
    private final long clusterId;
    private final long memberId;
    private final long revision;
    private final long raftTerm;
    private final ResponseBody body;
    private final int headerSize;
    private final int size;

    private EncodedResponse(
            boolean hasHeader,
            long clusterId,
            long memberId,
            long revision,
            long raftTerm,
            ResponseBody body) {
        this.hasHeader = hasHeader;
        this.clusterId = clusterId;
        this.memberId = memberId;
        this.revision = revision;
        this.raftTerm = raftTerm;
        this.body = body;
        this.headerSize = hasHeader ? headerSize() : 0;
        // The field consists of a tag of one byte, the length, and the header.
        int headerFieldSize =
                hasHeader
                        ? 1 + CodedOutputStream.computeUInt32SizeNoTag(headerSize) + headerSize
                        : 0;
        this.size = Math.addExact(headerFieldSize, body.size());
    }

    public static EncodedResponse of(
            long clusterId, long memberId, long revision, long raftTerm, ResponseBody body) {
        return new EncodedResponse(
                /* hasHeader= */ true, clusterId, memberId, revision, raftTerm, body);
    }

    /** Creates a response for one of the few methods without a header. */
    public static EncodedResponse withoutHeader(ResponseBody body) {
        return new EncodedResponse(
                /* hasHeader= */ false,
                /* clusterId= */ 0,
                /* memberId= */ 0,
                /* revision= */ 0,
                /* raftTerm= */ 0,
                body);
    }

    /** Wraps a complete message, to which no header is added. */
    public static EncodedResponse of(MessageLite message) {
        return withoutHeader(ResponseBody.of(message));
    }

    @Override
    public int size() {
        return size;
    }

    /** What observers learn about a call that ends with this response. */
    public EndedCall.Result asResult() {
        return new EndedCall.Result(
                Status.OK,
                revision,
                size,
                body instanceof ResponseBody.WithMessage known ? known.message() : null);
    }

    @Override
    public void writeTo(OutputStream stream) throws IOException {
        int bufferBytes = sharedTail() == null ? BUFFER_BYTES : HEAD_BUFFER_BYTES;
        CodedOutputStream out = CodedOutputStream.newInstance(stream, bufferBytes);
        writeTo(out, stream instanceof WritableByteChannel direct ? direct : null);
        out.flush();
    }

    /**
     * The array with the encoded events at the end of a watch response, which the transport can
     * send without copying it; null if there is no such array.
     */
    @Override
    public byte @Nullable [] sharedTail() {
        return body instanceof WatchBody events ? events.sharedEventBytes() : null;
    }

    /** Writes a possibly long message as fast as the receiver accepts it. */
    public void writeTo(OutputStream stream, ResponsePacer pacer) throws IOException {
        writeTo(CodedOutputStream.newInstance(stream, PACED_BUFFER_BYTES), pacer);
    }

    private void writeTo(CodedOutputStream out, ResponsePacer pacer) throws IOException {
        writeHeader(out);
        if (body instanceof ResponsePacer.Body paced) {
            paced.writeTo(out, pacer);
        } else {
            body.writeTo(out);
        }
        out.flush();
    }

    /** Whether the body is read from the store while it is being written. */
    public boolean isPaced() {
        return body instanceof ResponsePacer.Body;
    }

    @Override
    public void release() {
        if (body instanceof ResponsePacer.Body paced) {
            paced.close();
        }
    }

    /**
     * Returns this message in a form that a caller in this process can read later. A body may refer
     * to pages of the store that are only pinned while it is being sent, so this copies it. Paced
     * responses and watch events pin no pages, and are returned as they are.
     */
    public EncodedResponse detached() throws IOException {
        return isPaced() || body instanceof WatchBody
                ? this
                : withoutHeader(new Copy(toByteArray()));
    }

    private record Copy(byte[] bytes) implements ResponseBody {
        @Override
        public int size() {
            return bytes.length;
        }

        @Override
        public void writeTo(CodedOutputStream out) throws IOException {
            out.writeRawBytes(bytes);
        }
    }

    /** The whole message. For a long response, this reads the store and may block. */
    public byte[] toByteArray() throws IOException {
        if (body instanceof Copy(byte[] copied)) {
            return copied;
        }
        byte[] bytes = new byte[size];
        writeTo(CodedOutputStream.newInstance(bytes), /* pacer= */ () -> true);
        return bytes;
    }

    /**
     * Decodes a response of a watch. The result refers to the bytes of the events, which all
     * watchers of a key share, and does not copy them. Otherwise, a thousand observers of an
     * election would each copy the leader's value.
     */
    public WatchResponse toWatchResponse() throws IOException {
        if (!(body instanceof WatchBody events)) {
            return WatchResponse.parseFrom(toByteArray());
        }
        // Decode the header and the watch ID first, and then add each event without copying it.
        WatchBody withoutEvents = WatchBody.of(events.watchId(), events.fragment(), List.of());
        WatchResponse.Builder response =
                WatchResponse.newBuilder()
                        .mergeFrom(
                                of(clusterId, memberId, revision, raftTerm, withoutEvents)
                                        .toByteArray());
        for (byte[] event : events.events()) {
            CodedInputStream in = UnsafeByteOperations.unsafeWrap(event).newCodedInput();
            in.enableAliasing(true);
            response.addEvents(Event.parseFrom(in));
        }
        return response.build();
    }

    @Override
    public void writeTo(byte[] target, int offset) {
        int at = putHeader(target, offset);
        if (at == offset + size) {
            // The body is empty.
            return;
        }
        CodedOutputStream out = CodedOutputStream.newInstance(target, at, offset + size - at);
        try {
            body.writeTo(out);
        } catch (IOException e) {
            throw new IllegalStateException("the size of a reply differs from what it declared", e);
        }
        out.checkNoSpaceLeft();
    }

    /**
     * Writes the message as a part of a larger one.
     *
     * @param direct the channel to which {@code out} writes, so that long parts of the body can
     *     skip its buffer; null if it is not known
     */
    public void writeTo(CodedOutputStream out, @Nullable WritableByteChannel direct)
            throws IOException {
        writeHeader(out);
        DirectBody.write(body, out, direct);
    }

    private void writeHeader(CodedOutputStream out) throws IOException {
        byte[] header = new byte[HEADER_BYTES_MAX];
        out.writeRawBytes(header, 0, putHeader(header, 0));
    }

    /** Writes the header's field, if there is one, and returns the index after it. */
    private int putHeader(byte[] target, int offset) {
        if (!hasHeader) {
            return offset;
        }
        int at = WireFields.putTagAndLength(target, offset, HEADER_FIELD, headerSize);
        at = WireFields.putNumber(target, at, ResponseHeader.CLUSTER_ID_FIELD_NUMBER, clusterId);
        at = WireFields.putNumber(target, at, ResponseHeader.MEMBER_ID_FIELD_NUMBER, memberId);
        at = WireFields.putNumber(target, at, ResponseHeader.REVISION_FIELD_NUMBER, revision);
        return WireFields.putNumber(target, at, ResponseHeader.RAFT_TERM_FIELD_NUMBER, raftTerm);
    }

    private int headerSize() {
        return WireFields.numberSize(ResponseHeader.CLUSTER_ID_FIELD_NUMBER, clusterId)
                + WireFields.numberSize(ResponseHeader.MEMBER_ID_FIELD_NUMBER, memberId)
                + WireFields.numberSize(ResponseHeader.REVISION_FIELD_NUMBER, revision)
                + WireFields.numberSize(ResponseHeader.RAFT_TERM_FIELD_NUMBER, raftTerm);
    }
}
