package dev.plinth.server.state.apply;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import com.google.protobuf.UnsafeByteOperations;
import com.google.protobuf.WireFormat;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.server.state.auth.AuthNames;
import java.io.IOException;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Finds the request inside a log entry without decoding more than necessary.
 *
 * <p>An {@code InternalRaftRequest} has one field per type of request, and exactly one of them is
 * set. This reader remembers where that field's bytes are and copies nothing. One thread reuses it
 * for all entries. It allocates nothing itself.
 *
 * <pre>
 *  1    ID (only in old logs)       varint
 *  2    a V2 request (up to 3.6)    bytes
 *  100  header { 1 ID, 2 username, 3 auth_revision }
 *  otherwise the request, by its field number
 * </pre>
 */
public final class EntryReader {
    static final int V2_FIELD = 2;
    private static final int METHOD_BYTES_MAX = 6;
    private static final Set<String> V2_METHODS =
            Set.of("PUT", "POST", "DELETE", "QGET", "SYNC", "GET");

    private byte[] data = new byte[0];
    private long requestId;
    private String username = "";
    private long authRevision;
    private int requestField;
    private int bodyOffset;
    private int bodyLength;
    private @Nullable ByteString extensionChange;
    private @Nullable ClusterRow clusterRow;
    private long quotasOnIndex;

    /**
     * Reads an entry.
     *
     * @throws InvalidProtocolBufferException if the bytes are not an {@code InternalRaftRequest}
     */
    void read(byte[] array, int offset, int length) throws InvalidProtocolBufferException {
        data = array;
        requestId = 0;
        username = "";
        authRevision = 0;
        requestField = 0;
        extensionChange = null;
        clusterRow = null;
        quotasOnIndex = 0;
        long legacyId = 0;
        CodedInputStream in = CodedInputStream.newInstance(array, offset, length);
        try {
            for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
                int number = WireFormat.getTagFieldNumber(tag);
                boolean delimited =
                        WireFormat.getTagWireType(tag) == WireFormat.WIRETYPE_LENGTH_DELIMITED;
                if (number == InternalRaftRequest.ID_FIELD_NUMBER && !delimited) {
                    legacyId = in.readUInt64();
                } else if (number == InternalRaftRequest.HEADER_FIELD_NUMBER && delimited) {
                    int limit = in.pushLimit(in.readRawVarint32());
                    readHeader(in, offset);
                    in.popLimit(limit);
                } else if (number == ExtensionChange.FIELD && delimited) {
                    extensionChange = in.readBytes();
                } else if (number == ClusterRow.FIELD && delimited) {
                    clusterRow = ClusterRow.parse(in.readBytes());
                } else if (number == EntryWriter.QUOTAS_ON_FIELD && !delimited) {
                    quotasOnIndex = in.readUInt64();
                } else if (delimited) {
                    requestField = number;
                    bodyLength = in.readRawVarint32();
                    bodyOffset = offset + in.getTotalBytesRead();
                    in.skipRawBytes(bodyLength);
                    if (number == V2_FIELD && isV2MethodName()) {
                        throw new InvalidProtocolBufferException("a V2 request by itself");
                    }
                } else if (!in.skipField(tag)) {
                    throw new InvalidProtocolBufferException(
                            "field " + number + " has no legal wire type");
                }
            }
        } catch (InvalidProtocolBufferException e) {
            throw e;
        } catch (IOException e) {
            throw new InvalidProtocolBufferException(e);
        }
        if (legacyId != 0) {
            requestId = legacyId;
        }
    }

    /**
     * Whether the field just read, field 2, is the name of a V2 method. If so, the entry is a bare
     * V2 request, which is not wrapped in an {@code InternalRaftRequest}. Only field 2 tells these
     * two messages apart, because their other fields have the same wire types. In an {@code
     * InternalRaftRequest}, field 2 holds an encoded V2 request, which can never look like a
     * method's name.
     */
    private boolean isV2MethodName() {
        if (bodyLength > METHOD_BYTES_MAX) {
            return false;
        }
        return V2_METHODS.contains(new String(data, bodyOffset, bodyLength, US_ASCII));
    }

    private void readHeader(CodedInputStream in, int offset) throws IOException {
        for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
            switch (WireFormat.getTagFieldNumber(tag)) {
                case RequestHeader.ID_FIELD_NUMBER -> requestId = in.readUInt64();
                case RequestHeader.USERNAME_FIELD_NUMBER -> {
                    int length = in.readRawVarint32();
                    int begin = offset + in.getTotalBytesRead();
                    in.skipRawBytes(length);
                    username = AuthNames.decode(data, begin, length);
                }
                case RequestHeader.AUTH_REVISION_FIELD_NUMBER -> authRevision = in.readUInt64();
                default -> in.skipField(tag);
            }
        }
    }

    /** The request's id; 0 if there is none. */
    public long requestId() {
        return requestId;
    }

    /** The user who made the request; empty without authentication. */
    String username() {
        return username;
    }

    /** The auth store's revision when the request was proposed; 0 without authentication. */
    long authRevision() {
        return authRevision;
    }

    /** The field number of the request; 0 if the entry contains none. */
    int requestField() {
        return requestField;
    }

    /** Reads an entry, and returns whether it is a simple write, which is then in {@code write}. */
    public boolean readSimpleWrite(byte[] array, int offset, int length, SimpleWrite write) {
        try {
            read(array, offset, length);
            return tryReadInto(write);
        } catch (InvalidProtocolBufferException _) {
            return false;
        }
    }

    /** Reads the request into {@code write} without copying it. Returns whether it is simple. */
    boolean tryReadInto(SimpleWrite write) {
        int bodyEnd = bodyOffset + bodyLength;
        return requestField == InternalRaftRequest.PUT_FIELD_NUMBER
                ? write.readPut(data, bodyOffset, bodyEnd)
                : requestField == InternalRaftRequest.TXN_FIELD_NUMBER
                        && write.readTxn(data, bodyOffset, bodyEnd);
    }

    /** The content for an {@link ExtensionChange}; null if the entry has none. */
    @Nullable ByteString extensionChange() {
        return extensionChange;
    }

    /** The row that the entry writes; null if it writes none. */
    @Nullable ClusterRow clusterRow() {
        return clusterRow;
    }

    /** The applied index of the entry's proposer if it was enforcing prefix quotas, or else 0. */
    long quotasOnIndex() {
        return quotasOnIndex;
    }

    /** The array that contains the entry. */
    byte[] array() {
        return data;
    }

    int bodyLength() {
        return bodyLength;
    }

    /** The request's bytes. Shares the entry's array. */
    ByteString body() {
        return UnsafeByteOperations.unsafeWrap(data, bodyOffset, bodyLength);
    }

    /** Decodes the request. Its byte strings share the entry's array. */
    <T extends MessageLite> T parse(Parser<T> parser) throws InvalidProtocolBufferException {
        // Decode from a ByteString: the decoder ignores enableAliasing for a plain array, whose
        // content might change.
        CodedInputStream in = body().newCodedInput();
        in.enableAliasing(true);
        in.setRecursionLimit(RequestValidator.NESTED_MESSAGES_MAX);
        return parser.parseFrom(in);
    }
}
