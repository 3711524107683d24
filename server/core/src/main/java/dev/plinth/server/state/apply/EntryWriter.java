package dev.plinth.server.state.apply;

import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.MessageLite;
import com.google.protobuf.WireFormat;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.walio.io.Check;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Arrays;

/**
 * Builds a log entry around a request, in its final array from the start.
 *
 * <pre>
 *  +-----------+--------+---------------+---------------------------+-------+
 *  | tag       | length | request       | header (tag 100, length,  | spare |
 *  | of kind   |        | as it came in | ID, user, auth revision)  |       |
 *  +-----------+--------+---------------+---------------------------+-------+
 *                       ^ bodyOffset    ^ bodyOffset + bodyLength
 * </pre>
 *
 * <p>The request's bytes are copied once, from the socket's buffer to their place here. The id and
 * the user become known later and are added in the spare room. {@link #encode} also takes requests
 * whose field number is above the header's, and puts them after it. Not thread-safe.
 */
public final class EntryWriter {
    /**
     * Bytes of a header with only an id: 2 for the tag, 1 for the length, and 1 + 10 for the id.
     */
    private static final int ID_HEADER_MAX = 14;

    private byte[] array;
    private final int bodyOffset;
    private final int bodyLength;
    private int length;

    private EntryWriter(byte[] array, int bodyOffset, int bodyLength) {
        this.array = array;
        this.bodyOffset = bodyOffset;
        this.bodyLength = bodyLength;
        this.length = bodyOffset + bodyLength;
    }

    /**
     * Makes room for a request of known length. The caller must write it to {@link #array} at
     * {@link #bodyOffset}.
     *
     * @param field field number of the request in {@code InternalRaftRequest}, lower than the
     *     header's
     */
    public static EntryWriter reserve(int field, int bodyLength) {
        Check.that(
                field < InternalRaftRequest.HEADER_FIELD_NUMBER,
                "field %d comes after the header",
                field);
        int prefix =
                CodedOutputStream.computeTagSize(field)
                        + CodedOutputStream.computeUInt32SizeNoTag(bodyLength);
        byte[] array = new byte[prefix + bodyLength + ID_HEADER_MAX];
        CodedOutputStream out = CodedOutputStream.newInstance(array, 0, prefix);
        try {
            out.writeTag(field, WireFormat.WIRETYPE_LENGTH_DELIMITED);
            out.writeUInt32NoTag(bodyLength);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return new EntryWriter(array, prefix, bodyLength);
    }

    /** Like {@link #reserve}, but also writes the request. */
    public static EntryWriter containing(int field, MessageLite request) {
        int size = request.getSerializedSize();
        EntryWriter entry = reserve(field, size);
        CodedOutputStream out = CodedOutputStream.newInstance(entry.array, entry.bodyOffset, size);
        try {
            request.writeTo(out);
            out.checkNoSpaceLeft();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return entry;
    }

    public static byte[] encode(int field, MessageLite request, RequestHeader header) {
        int headerField = InternalRaftRequest.HEADER_FIELD_NUMBER;
        byte[] entry =
                new byte
                        [CodedOutputStream.computeMessageSize(field, request)
                                + CodedOutputStream.computeMessageSize(headerField, header)];
        CodedOutputStream out = CodedOutputStream.newInstance(entry);
        try {
            if (field < headerField) {
                out.writeMessage(field, request);
            }
            out.writeMessage(headerField, header);
            if (field > headerField) {
                out.writeMessage(field, request);
            }
            out.checkNoSpaceLeft();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return entry;
    }

    /** The array that contains the entry, starting at index 0. */
    public byte[] array() {
        return array;
    }

    public int bodyOffset() {
        return bodyOffset;
    }

    public int bodyLength() {
        return bodyLength;
    }

    /** Length of the entry. Final after {@link #finish}. */
    public int length() {
        return length;
    }

    /** Adds the header. Call this once. */
    public void finish(long requestId, String username, long authRevision) {
        RequestHeader header =
                RequestHeader.newBuilder()
                        .setID(requestId)
                        .setUsername(username)
                        .setAuthRevision(authRevision)
                        .build();
        int field = InternalRaftRequest.HEADER_FIELD_NUMBER;
        int size = CodedOutputStream.computeMessageSize(field, header);
        int end = bodyOffset + bodyLength;
        if (end + size > array.length) {
            array = Arrays.copyOf(array, end + size);
        }
        CodedOutputStream out = CodedOutputStream.newInstance(array, end, size);
        try {
            out.writeMessage(field, header);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        length = end + size;
    }
}
