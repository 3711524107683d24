package dev.plinth.keyspaces.admin;

import com.google.protobuf.ByteString;
import com.google.protobuf.StringValue;
import com.google.protobuf.UnsafeByteOperations;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.walio.io.Check;
import java.util.Base64;

/**
 * A JSON document with a piece of a snapshot, split in two: the document with an empty field {@code
 * data}, and the Base64 text that belongs in that field. The split keeps the text away from Gson,
 * which would copy it ten times. Collecting that garbage would pause all keyspaces.
 */
public record ChunkJson(StringValue document, String base64) {
    private static final String DATA_FIELD_START = "\"data\":\"";

    /**
     * Splits a document. If it has no field {@code data}, or that contains JSON escapes, the
     * document stays whole for Gson to parse, and {@code base64} is empty.
     */
    static ChunkJson split(StringValue message) {
        String text = message.getValue();
        int field = text.indexOf(DATA_FIELD_START);
        int from = field + DATA_FIELD_START.length();
        int to = field < 0 ? -1 : text.indexOf('"', from);
        if (to < 0 || text.indexOf('\\', from, to) >= 0) {
            return new ChunkJson(message, "");
        }
        return new ChunkJson(
                StringValue.of(text.substring(0, from) + text.substring(to)),
                text.substring(from, to));
    }

    public static ByteString base64Of(byte[] piece) {
        return UnsafeByteOperations.unsafeWrap(Base64.getEncoder().encode(piece));
    }

    /**
     * Encodes a document whose field {@code data} is empty, and inserts {@code base64} there
     * without copying it.
     */
    public static StringValue encodeWithData(Object document, ByteString base64) {
        String text = InsightCalls.encode(document).getValue();
        int field = text.indexOf(DATA_FIELD_START + '"');
        Check.that(field >= 0, "the document has no empty data");
        int at = field + DATA_FIELD_START.length();
        ByteString whole =
                ByteString.copyFromUtf8(text.substring(0, at))
                        .concat(base64)
                        .concat(ByteString.copyFromUtf8(text.substring(at)));
        return StringValue.newBuilder().setValueBytes(whole).build();
    }
}
