package dev.plinth.client;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.plinth.server.key.KeyBytes;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * An immutable byte sequence, used for keys and values. The order is the server's key order: byte
 * by byte, unsigned.
 *
 * <p>Cost: bytes received from the server are a view of the received message. {@link #of(String)}
 * and {@link #copyOf(byte[])} copy once. Sending copies nothing.
 */
public final class Bytes implements Comparable<Bytes> {
    /** The empty sequence. */
    public static final Bytes EMPTY = new Bytes(ByteString.EMPTY);

    private final ByteString content;

    private Bytes(ByteString content) {
        this.content = content;
    }

    static Bytes of(ByteString content) {
        return content.isEmpty() ? EMPTY : new Bytes(content);
    }

    /** Encodes a text as UTF-8. */
    public static Bytes of(String text) {
        return of(ByteString.copyFromUtf8(text));
    }

    /** Copies an array. */
    public static Bytes copyOf(byte... bytes) {
        return of(ByteString.copyFrom(bytes));
    }

    /**
     * Wraps memory without copying it. The caller must neither change nor free the memory while the
     * view is in use.
     *
     * @throws IllegalArgumentException if the segment has 2 GiB or more
     */
    public static Bytes view(MemorySegment memory) {
        if (memory.byteSize() > Integer.MAX_VALUE) {
            throw new IllegalArgumentException(
                    "at most " + Integer.MAX_VALUE + " bytes, not " + memory.byteSize());
        }
        return of(UnsafeByteOperations.unsafeWrap(memory.asByteBuffer()));
    }

    ByteString content() {
        return content;
    }

    public int size() {
        return content.size();
    }

    public boolean isEmpty() {
        return content.isEmpty();
    }

    /**
     * Returns the byte at an index.
     *
     * @throws IndexOutOfBoundsException if the index is out of range
     */
    public byte at(int index) {
        return content.byteAt(index);
    }

    /** Whether this sequence starts with a prefix. */
    public boolean startsWith(Bytes prefix) {
        return content.startsWith(prefix.content);
    }

    /** Returns this sequence followed by another one. */
    public Bytes concat(Bytes more) {
        return of(content.concat(more.content));
    }

    /** Returns this sequence followed by a text in UTF-8. */
    public Bytes concat(String more) {
        return concat(of(more));
    }

    /**
     * Returns the bytes from an index to the end.
     *
     * @throws IndexOutOfBoundsException if the index is negative or larger than the size
     */
    public Bytes from(int index) {
        return of(content.substring(index));
    }

    /**
     * Returns the smallest sequence that is larger than every sequence with this prefix, or null if
     * there is none: for the empty sequence and for one of only 0xff bytes.
     */
    public @Nullable Bytes prefixEnd() {
        ByteString end = KeyBytes.prefixEnd(content);
        // In etcd's protocol, a single zero byte stands for a range without an end.
        return end.equals(KeyBytes.ZERO) ? null : of(end);
    }

    /** Returns a copy as an array. */
    public byte[] toByteArray() {
        return content.toByteArray();
    }

    /** Returns a read-only view. */
    public ByteBuffer asByteBuffer() {
        return content.asReadOnlyByteBuffer();
    }

    /**
     * Decodes the bytes as UTF-8.
     *
     * @throws IllegalStateException if they are not valid UTF-8
     */
    public String utf8() {
        try {
            return StandardCharsets.UTF_8.newDecoder().decode(asByteBuffer()).toString();
        } catch (CharacterCodingException e) {
            throw new IllegalStateException("not UTF-8: " + this, e);
        }
    }

    @Override
    public int compareTo(Bytes other) {
        return ByteString.unsignedLexicographicalComparator().compare(content, other.content);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Bytes bytes && content.equals(bytes.content);
    }

    @Override
    public int hashCode() {
        return content.hashCode();
    }

    /**
     * Shows printable ASCII characters as they are, and the backslash and all other bytes as {@code
     * \xHH}.
     */
    @Override
    public String toString() {
        StringBuilder text = new StringBuilder(size());
        for (int i = 0; i < size(); i++) {
            byte b = at(i);
            if (b >= ' ' && b < 0x7f && b != '\\') {
                text.append((char) b);
            } else {
                text.append("\\x%02x".formatted(b));
            }
        }
        return text.toString();
    }
}
