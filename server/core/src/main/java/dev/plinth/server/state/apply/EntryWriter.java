package dev.plinth.server.state.apply;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.MessageLite;
import com.google.protobuf.UnknownFieldSet;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.RequestHeader;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.result.WireFields;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Arrays;

/**
 * Builds a log entry around a request. The array of the entry is allocated first, so that the
 * request can be read straight into it.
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
 * the user become known later and are added as the header, for which {@link #allocate} leaves room.
 * {@link #encode} also takes requests whose field number is above the header's, and puts them after
 * the header.
 */
public final class EntryWriter {
    /**
     * Bytes of a header with only an id: 2 for the tag, 1 for the length, and 1 + 10 for the id.
     */
    private static final int ID_ONLY_HEADER_BYTES = 14;

    /** Enough for a header with a user's name of 100 bytes. A longer one costs a copy. */
    private static final int USER_HEADER_BYTES = 128;

    private static final int HEADER_FIELD = InternalRaftRequest.HEADER_FIELD_NUMBER;

    /** The number of the extra field that says that the proposer enforces prefix quotas. */
    static final int QUOTAS_ON_FIELD = ClusterRow.FIELD + 1;

    /** Enough for that field with an index of 35 bits. A higher one may cost a copy. */
    private static final int QUOTAS_ON_BYTES = quotasOnLength(1L << 34);

    private EntryWriter() {}

    /**
     * Allocates the array of an entry for a request of known length. The caller must write the
     * request at {@link #bodyOffset}.
     *
     * @param field field number of the request in {@code InternalRaftRequest}, lower than the
     *     header's
     * @param hasUser whether the header will probably name a user
     */
    public static byte[] allocate(int field, int bodyLength, boolean hasUser) {
        if (field >= HEADER_FIELD) {
            throw new IllegalArgumentException("field " + field + " comes after the header");
        }
        int spare = (hasUser ? USER_HEADER_BYTES : ID_ONLY_HEADER_BYTES) + QUOTAS_ON_BYTES;
        byte[] array = new byte[bodyOffset(field, bodyLength) + bodyLength + spare];
        var _ = WireFields.putTagAndLength(array, 0, field, bodyLength);
        return array;
    }

    /**
     * The offset at which the content of a length-delimited field begins: the size of its tag and
     * its length.
     */
    public static int bodyOffset(int field, int bodyLength) {
        return CodedOutputStream.computeTagSize(field)
                + CodedOutputStream.computeUInt32SizeNoTag(bodyLength);
    }

    /** The length of an entry whose request ends at {@code bodyEnd}. */
    public static int length(int bodyEnd, long requestId, Caller caller) {
        int size = headerSize(requestId, caller);
        return bodyEnd + bodyOffset(HEADER_FIELD, size) + size;
    }

    private static int headerSize(long requestId, Caller caller) {
        String user = caller.user();
        return WireFields.numberSize(RequestHeader.ID_FIELD_NUMBER, requestId)
                + (user.isEmpty()
                        ? 0
                        : CodedOutputStream.computeStringSize(
                                RequestHeader.USERNAME_FIELD_NUMBER, user))
                + WireFields.numberSize(
                        RequestHeader.AUTH_REVISION_FIELD_NUMBER, caller.authRevision());
    }

    /** Adds the header. Returns the entry: the same array, unless the header does not fit. */
    public static byte[] appendHeader(byte[] array, int bodyEnd, long requestId, Caller caller) {
        int length = length(bodyEnd, requestId, caller);
        byte[] entry = length <= array.length ? array : Arrays.copyOf(array, length);
        int at =
                WireFields.putTagAndLength(
                        entry, bodyEnd, HEADER_FIELD, headerSize(requestId, caller));
        at = WireFields.putNumber(entry, at, RequestHeader.ID_FIELD_NUMBER, requestId);
        if (!caller.user().isEmpty()) {
            byte[] user = caller.user().getBytes(UTF_8);
            at =
                    WireFields.putTagAndLength(
                            entry, at, RequestHeader.USERNAME_FIELD_NUMBER, user.length);
            System.arraycopy(user, 0, entry, at, user.length);
            at += user.length;
        }
        var _ =
                WireFields.putNumber(
                        entry, at, RequestHeader.AUTH_REVISION_FIELD_NUMBER, caller.authRevision());
        return entry;
    }

    /**
     * Adds a field that says that the proposer enforces prefix quotas; see {@link QuotaSwitch}.
     * etcd and Plinth up to 0.5.0 skip it. Returns the same array, unless the field does not fit.
     *
     * @param appliedIndex an index that the proposer had applied before it looked at its quotas
     */
    public static byte[] appendQuotasOn(byte[] array, int entryLength, long appliedIndex) {
        int length = entryLength + quotasOnLength(appliedIndex);
        byte[] entry = length <= array.length ? array : Arrays.copyOf(array, length);
        var _ = WireFields.putNumber(entry, entryLength, QUOTAS_ON_FIELD, appliedIndex);
        return entry;
    }

    /** The bytes that {@link #appendQuotasOn} adds. */
    public static int quotasOnLength(long appliedIndex) {
        return WireFields.numberSize(QUOTAS_ON_FIELD, appliedIndex);
    }

    /** Builds a whole entry from message objects, with its fields in the order of their numbers. */
    public static byte[] encode(int field, MessageLite request, RequestHeader header) {
        byte[] entry =
                new byte
                        [CodedOutputStream.computeMessageSize(field, request)
                                + CodedOutputStream.computeMessageSize(HEADER_FIELD, header)];
        CodedOutputStream out = CodedOutputStream.newInstance(entry);
        try {
            if (field < HEADER_FIELD) {
                out.writeMessage(field, request);
            }
            out.writeMessage(HEADER_FIELD, header);
            if (field > HEADER_FIELD) {
                out.writeMessage(field, request);
            }
            out.checkNoSpaceLeft();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return entry;
    }

    /**
     * Builds an entry that asks for the list of alarms, and has an extra field. Programs that do
     * not know the field apply the entry without an effect.
     */
    static byte[] encodeExtraField(int number, ByteString content, long requestId) {
        UnknownFieldSet.Field field =
                UnknownFieldSet.Field.newBuilder().addLengthDelimited(content).build();
        ByteString extraField =
                UnknownFieldSet.newBuilder().addField(number, field).build().toByteString();
        byte[] request =
                encode(
                        InternalRaftRequest.ALARM_FIELD_NUMBER,
                        AlarmRequest.getDefaultInstance(),
                        RequestHeader.newBuilder().setID(requestId).build());
        // The extra field comes first, because earlier releases treat the last field that they find
        // as the request.
        return extraField.concat(ByteString.copyFrom(request)).toByteArray();
    }
}
