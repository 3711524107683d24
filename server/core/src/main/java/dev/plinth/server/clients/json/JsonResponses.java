package dev.plinth.server.clients.json;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.StringValue;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.encoding.ResponsePacer;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Converts the responses of a method to JSON, directly from their encoded form. Immutable.
 *
 * @param messageType the type of the responses
 * @param isStream whether there are several responses, one per line, as {@code {"result":…}}
 * @param shapes the cached tables of each message type's fields
 */
public record JsonResponses(Descriptor messageType, boolean isStream, JsonShape.Cache shapes) {
    private static final String STREAM_PREFIX = "{\"result\":";
    private static final String STREAM_SUFFIX = "}\n";

    /** How many bytes to convert before waiting again until the connection has room. */
    private static final int BYTES_BETWEEN_WAITS = 64 << 10;

    /**
     * Converts a short response as a whole.
     *
     * @throws IOException if the message is invalid
     */
    public byte[] toJson(byte[] encoded) throws IOException {
        if (isAlreadyJson()) {
            return StringValue.parseFrom(encoded).getValueBytes().toByteArray();
        }
        List<byte[]> pieces = new ArrayList<>(1);
        write(encoded.length, pieces::add, json -> json.write(encoded));
        byte[] json = new byte[pieces.stream().mapToInt(piece -> piece.length).sum()];
        int at = 0;
        for (byte[] piece : pieces) {
            System.arraycopy(piece, 0, json, at, piece.length);
            at += piece.length;
        }
        return json;
    }

    /**
     * Whether the response is a string that already contains JSON, as those of Plinth's own methods
     * are.
     */
    private boolean isAlreadyJson() {
        return messageType.getFullName().equals("google.protobuf.StringValue");
    }

    /**
     * Returns the number of JSON bytes that {@link #write} produces for a response. It converts the
     * response only to count them, because keeping the result would double the memory that a slow
     * receiver holds.
     */
    public long size(byte[] encoded) throws IOException {
        long[] bytes = {0};
        write(encoded, /* pace= */ () -> true, piece -> bytes[0] += piece.length);
        return bytes[0];
    }

    /** Writes a response from memory, part by part. */
    public void write(byte[] encoded, ResponsePacer pace, Consumer<byte[]> pieces)
            throws IOException {
        if (isAlreadyJson()) {
            pieces.accept(toJson(encoded));
            return;
        }
        write(
                encoded.length,
                pieces,
                json -> {
                    for (int at = 0; at < encoded.length; at += BYTES_BETWEEN_WAITS) {
                        awaitRoom(pace);
                        json.write(encoded, at, Math.min(encoded.length - at, BYTES_BETWEEN_WAITS));
                    }
                });
    }

    private static void awaitRoom(ResponsePacer pace) throws IOException {
        try {
            if (!pace.awaitRoom()) {
                throw new IOException("the receiver has disconnected");
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("the server is stopping");
        }
    }

    /** Writes a response part by part, while it is being read from the store. */
    public void write(EncodedResponse response, ResponsePacer pace, Consumer<byte[]> pieces)
            throws IOException {
        write(response.size(), pieces, json -> response.writeTo(json, pace));
    }

    private interface Source {
        void writeTo(JsonResponseWriter json) throws IOException;
    }

    private void write(int encodedBytes, Consumer<byte[]> pieces, Source source)
            throws IOException {
        // Base64 turns three bytes into four, and the field names need room too.
        JsonPieces out = new JsonPieces(pieces, encodedBytes + encodedBytes / 2);
        if (isStream) {
            out.putAscii(STREAM_PREFIX);
        }
        JsonResponseWriter json = new JsonResponseWriter(shapes, messageType, out);
        source.writeTo(json);
        json.end();
        if (isStream) {
            out.putAscii(STREAM_SUFFIX);
        }
        out.flush();
    }
}
