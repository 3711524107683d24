package dev.plinth.server.clients.encoding;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.WireFormat;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.server.clients.activity.EndedCall;
import dev.plinth.server.rpc.EncodableMessage;
import dev.plinth.server.state.result.DirectBody;
import dev.plinth.server.state.result.ResponseBody;
import io.grpc.Status;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.WritableByteChannel;
import org.jspecify.annotations.Nullable;

/**
 * A response: the four numbers of the header, followed by the body.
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

    /** Enough for what comes before shared bytes. */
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
        int headerField =
                hasHeader
                        ? 1 + CodedOutputStream.computeUInt32SizeNoTag(headerSize) + headerSize
                        : 0;
        this.size = Math.addExact(headerField, body.size());
    }

    public static EncodedResponse of(
            long clusterId, long memberId, long revision, long raftTerm, ResponseBody body) {
        return new EncodedResponse(true, clusterId, memberId, revision, raftTerm, body);
    }

    /** Creates a response for one of the few methods without a header. */
    public static EncodedResponse withoutHeader(ResponseBody body) {
        return new EncodedResponse(false, 0, 0, 0, 0, body);
    }

    @Override
    public int size() {
        return size;
    }

    ResponseBody body() {
        return body;
    }

    /** What observers learn about a call that ends with this response. */
    public EndedCall.Result asResult() {
        return new EndedCall.Result(
                Status.OK,
                revision,
                size,
                body instanceof ResponseBody.WithMessage known ? known.message() : null);
    }

    ResponseHeader header() {
        return ResponseHeader.newBuilder()
                .setClusterId(clusterId)
                .setMemberId(memberId)
                .setRevision(revision)
                .setRaftTerm(raftTerm)
                .build();
    }

    @Override
    public void writeTo(OutputStream stream) throws IOException {
        int bufferBytes = sharedEnd() == null ? BUFFER_BYTES : HEAD_BUFFER_BYTES;
        CodedOutputStream out = CodedOutputStream.newInstance(stream, bufferBytes);
        writeTo(out, stream instanceof WritableByteChannel direct ? direct : null);
        out.flush();
    }

    @Override
    public byte @Nullable [] sharedEnd() {
        return body instanceof WatchBody events ? events.sharedEnd() : null;
    }

    /** Writes a possibly long message as fast as the receiver accepts it. */
    int writeTo(OutputStream stream, int bufferBytes, Pace pace) throws IOException {
        CodedOutputStream out = CodedOutputStream.newInstance(stream, bufferBytes);
        writeHeader(out);
        if (body instanceof Pace.Body paced) {
            paced.writeTo(out, pace);
        } else {
            body.writeTo(out);
        }
        out.flush();
        return size;
    }

    /** Whether the body is read from the store while it is being written. */
    public boolean isPaced() {
        return body instanceof Pace.Body;
    }

    @Override
    public void release() {
        if (body instanceof Pace.Body paced) {
            paced.close();
        }
    }

    byte[] toByteArray() {
        byte[] bytes = new byte[size];
        writeTo(bytes, 0);
        return bytes;
    }

    @Override
    public void writeTo(byte[] target, int offset) {
        CodedOutputStream out = CodedOutputStream.newInstance(target, offset, size);
        try {
            writeTo(out, null);
        } catch (IOException e) {
            throw new IllegalStateException("the size of a reply differs from what it declared", e);
        }
        out.checkNoSpaceLeft();
    }

    /**
     * Writes the message as a part of a larger one.
     *
     * @param direct see {@link DirectBody#writeTo(CodedOutputStream, WritableByteChannel)}
     */
    public void writeTo(CodedOutputStream out, @Nullable WritableByteChannel direct)
            throws IOException {
        writeHeader(out);
        DirectBody.write(body, out, direct);
    }

    private void writeHeader(CodedOutputStream out) throws IOException {
        if (hasHeader) {
            out.writeTag(HEADER_FIELD, WireFormat.WIRETYPE_LENGTH_DELIMITED);
            out.writeUInt32NoTag(headerSize);
            if (clusterId != 0) {
                out.writeUInt64(ResponseHeader.CLUSTER_ID_FIELD_NUMBER, clusterId);
            }
            if (memberId != 0) {
                out.writeUInt64(ResponseHeader.MEMBER_ID_FIELD_NUMBER, memberId);
            }
            if (revision != 0) {
                out.writeInt64(ResponseHeader.REVISION_FIELD_NUMBER, revision);
            }
            if (raftTerm != 0) {
                out.writeUInt64(ResponseHeader.RAFT_TERM_FIELD_NUMBER, raftTerm);
            }
        }
    }

    private int headerSize() {
        return sizeUnlessZero(ResponseHeader.CLUSTER_ID_FIELD_NUMBER, clusterId)
                + sizeUnlessZero(ResponseHeader.MEMBER_ID_FIELD_NUMBER, memberId)
                + sizeUnlessZero(ResponseHeader.REVISION_FIELD_NUMBER, revision)
                + sizeUnlessZero(ResponseHeader.RAFT_TERM_FIELD_NUMBER, raftTerm);
    }

    private static int sizeUnlessZero(int field, long value) {
        return value == 0 ? 0 : CodedOutputStream.computeUInt64Size(field, value);
    }
}
