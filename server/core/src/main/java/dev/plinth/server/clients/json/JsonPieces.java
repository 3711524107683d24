package dev.plinth.server.clients.json;

import java.util.Arrays;
import java.util.Base64;
import java.util.function.Consumer;

/**
 * Collects JSON output and passes it on in arrays of at most {@value #PIECE_BYTES} bytes, which are
 * small enough for the garbage collector's young generation. Copies each byte once. Not
 * thread-safe.
 */
final class JsonPieces {
    static final int PIECE_BYTES = 32 << 10;

    /**
     * How many bytes to encode at a time. This is a multiple of three, so only the last part needs
     * padding.
     */
    private static final int BASE64_PART_BYTES = 24 << 10;

    private static final Base64.Encoder BASE64 = Base64.getEncoder();

    private final Consumer<byte[]> consumer;
    private byte[] piece;
    private byte[] base64Buffer = new byte[0];
    private int length;

    /**
     * @param consumer receives the arrays and may keep them
     * @param expectedBytes initial capacity, for a response that may be short
     */
    JsonPieces(Consumer<byte[]> consumer, int expectedBytes) {
        this.consumer = consumer;
        this.piece = new byte[Math.clamp(expectedBytes, 64, PIECE_BYTES)];
    }

    void put(char ascii) {
        if (length == piece.length) {
            makeRoom();
        }
        piece[length++] = (byte) ascii;
    }

    void put(byte[] bytes) {
        put(bytes, bytes.length);
    }

    private void put(byte[] bytes, int count) {
        int done = 0;
        while (done < count) {
            if (length == piece.length) {
                makeRoom();
            }
            int part = Math.min(count - done, piece.length - length);
            System.arraycopy(bytes, done, piece, length, part);
            length += part;
            done += part;
        }
    }

    void putAscii(String text) {
        for (int i = 0; i < text.length(); i++) {
            put(text.charAt(i));
        }
    }

    void putBase64(byte[] bytes, int offset, int count) {
        for (int at = 0; at < count; at += BASE64_PART_BYTES) {
            int part = Math.min(count - at, BASE64_PART_BYTES);
            int from = offset + at;
            // Base64 turns each group of up to three bytes into four characters.
            int size = (part + 2) / 3 * 4;
            if (base64Buffer.length < size) {
                base64Buffer = new byte[size];
            }
            int written =
                    BASE64.encode(
                            part == bytes.length
                                    ? bytes
                                    : Arrays.copyOfRange(bytes, from, from + part),
                            base64Buffer);
            put(base64Buffer, written);
        }
    }

    private void makeRoom() {
        if (piece.length < PIECE_BYTES) {
            piece = Arrays.copyOf(piece, Math.min(piece.length * 2, PIECE_BYTES));
        } else {
            flush();
        }
    }

    /** Passes the bytes collected so far to the consumer, if there are any. */
    void flush() {
        if (length > 0) {
            byte[] full = piece;
            int used = length;
            piece = new byte[full.length];
            length = 0;
            consumer.accept(used == full.length ? full : Arrays.copyOf(full, used));
        }
    }
}
