package dev.plinth.tools.dump;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.WireFormat;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.cli.GoText;
import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfChange;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.RaftDecodeException;
import dev.plinth.walio.LogEntry;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.time.temporal.ChronoField;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * The decoded content of an entry of the write-ahead log, as {@code plinth dump-logs} prints it.
 */
sealed interface EntryContent {
    /**
     * The number of the field of {@code InternalRaftRequest} in which etcd up to 3.6 can embed a
     * request of the V2 API.
     */
    int EMBEDDED_V2_FIELD = 2;

    /** The methods of V2 requests. */
    Set<String> V2_METHODS = Set.of("GET", "QGET", "PUT", "POST", "DELETE", "SYNC");

    /**
     * Returns the entry's type and its data, separated by a tab. The type is {@code norm} for a
     * normal entry, and {@code conf} for a change of the membership.
     */
    String text();

    /** A request of the V3 API. */
    record V3(InternalRaftRequest request) implements EntryContent {
        @Override
        public String text() {
            return "norm\t" + CompactText.of(request);
        }
    }

    /**
     * A request for the V2 store, which etcd up to 3.5 has besides the V3 store.
     *
     * @param nanos the time in a SYNC request, in nanoseconds since the epoch
     */
    record V2(String method, String path, String value, long nanos) implements EntryContent {
        /** The format of Go's {@code time.Time} in UTC. */
        private static final DateTimeFormatter TIME =
                new DateTimeFormatterBuilder()
                        .appendPattern("yyyy-MM-dd HH:mm:ss")
                        .appendFraction(ChronoField.NANO_OF_SECOND, 0, 9, true)
                        .appendLiteral(" +0000 UTC")
                        .toFormatter(Locale.ROOT)
                        .withZone(ZoneOffset.UTC);

        @Override
        public String text() {
            return "norm\t"
                    + switch (method) {
                        case "" -> "noop";
                        case "SYNC" ->
                                "method=SYNC time="
                                        + GoText.quote(TIME.format(Instant.EPOCH.plusNanos(nanos)));
                        case "QGET", "DELETE" ->
                                "method="
                                        + method
                                        + " path="
                                        + excerpt(path, /* headLength= */ 64, /* tailLength= */ 64);
                        default ->
                                "method="
                                        + method
                                        + " path="
                                        + excerpt(path, /* headLength= */ 64, /* tailLength= */ 64)
                                        + " val="
                                        + excerpt(
                                                value, /* headLength= */ 128, /* tailLength= */ 0);
                    };
        }

        /** Shows only the start and the end of a long text. */
        private static String excerpt(String text, int headLength, int tailLength) {
            return text.length() < headLength + tailLength
                    ? GoText.quote(text)
                    : GoText.quote(text.substring(0, headLength))
                            + "..."
                            + GoText.quote(text.substring(text.length() - tailLength));
        }
    }

    record MembershipChange(String method, long id) implements EntryContent {
        @Override
        public String text() {
            return "conf\tmethod=" + method + " id=" + Long.toHexString(id);
        }
    }

    /** An entry that cannot be decoded. Its {@code kind} is {@code norm} or {@code conf}. */
    record Unknown(String kind) implements EntryContent {
        @Override
        public String text() {
            return kind + "\t???";
        }
    }

    /** The payload of an entry; empty if it has none. */
    static byte[] payload(LogEntry entry) {
        try {
            Bytes data = Entry.decode(entry.bytes(), 0, entry.bytes().length).data();
            return data == null ? new byte[0] : data.toArray();
        } catch (RaftDecodeException e) {
            return new byte[0];
        }
    }

    static EntryContent of(LogEntry entry) {
        byte[] payload = payload(entry);
        if (entry.type() == EntryType.NORMAL.number()) {
            return decodeNormal(payload);
        }
        // etcd uses CONF_CHANGE for all membership changes, and not the newer CONF_CHANGE_V2.
        if (entry.type() != EntryType.CONF_CHANGE.number()) {
            return new Unknown("conf");
        }
        try {
            ConfChange change = ConfChange.decode(payload, 0, payload.length);
            return new MembershipChange(change.type().toString(), change.nodeId());
        } catch (RaftDecodeException e) {
            return new Unknown("conf");
        }
    }

    /**
     * Decodes a normal entry. It is either a bare V2 request, or an {@code InternalRaftRequest},
     * which may have a V2 request embedded. A bare V2 request often fails to parse as an {@code
     * InternalRaftRequest}, but not always.
     */
    private static EntryContent decodeNormal(byte[] payload) {
        try {
            InternalRaftRequest request = InternalRaftRequest.parseFrom(payload);
            var unknown = request.getUnknownFields();
            List<ByteString> embedded =
                    unknown.getField(EMBEDDED_V2_FIELD).getLengthDelimitedList();
            if (embedded.isEmpty()) {
                return new V3(withoutPassword(request));
            }
            ByteString field = embedded.getFirst();
            return decodeV2(isV2Method(field) ? payload : field.toByteArray());
        } catch (InvalidProtocolBufferException e) {
            return decodeV2(payload);
        }
    }

    /**
     * Whether field 2 holds the name of a V2 method instead of an embedded request. The entry is
     * then a bare V2 request, which has its method in field 2.
     */
    private static boolean isV2Method(ByteString field) {
        return V2_METHODS.contains(field.toString(StandardCharsets.US_ASCII));
    }

    private static InternalRaftRequest withoutPassword(InternalRaftRequest request) {
        if (!request.hasAuthUserChangePassword()) {
            return request;
        }
        InternalRaftRequest.Builder shown = request.toBuilder();
        shown.getAuthUserChangePasswordBuilder().setPassword(CompactText.REMOVED);
        return shown.build();
    }

    /**
     * Decodes a V2 request ({@code etcdserverpb.Request}). The cases below are its field numbers.
     */
    private static EntryContent decodeV2(byte[] bytes) {
        String method = "";
        String path = "";
        String value = "";
        long time = 0;
        try {
            CodedInputStream in = CodedInputStream.newInstance(bytes);
            for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
                switch (WireFormat.getTagFieldNumber(tag)) {
                    case 2 -> method = new String(in.readByteArray(), StandardCharsets.UTF_8);
                    case 3 -> path = new String(in.readByteArray(), StandardCharsets.UTF_8);
                    case 4 -> value = new String(in.readByteArray(), StandardCharsets.UTF_8);
                    case 15 -> time = in.readInt64();
                    default -> in.skipField(tag);
                }
            }
        } catch (IOException e) {
            return new Unknown("norm");
        }
        return new V2(method, path, value, time);
    }
}
