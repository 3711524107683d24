package dev.plinth.mvcc.codec;

import dev.plinth.mvcc.error.StoreCorruptedException;
import java.lang.foreign.MemorySegment;
import java.util.Locale;

/**
 * Reads the fields of an encoded protobuf message and checks every length. Reusable without
 * allocation.
 */
public final class ProtoReader {
    // Protobuf's wire types.
    public static final int VARINT = 0;
    public static final int FIXED64 = 1;
    public static final int BYTES = 2;
    public static final int FIXED32 = 5;

    private MemorySegment segment = MemorySegment.NULL;
    private long start;
    private long position;
    private long end;

    /**
     * The current field's tag: the wire type in the lowest three bits, and the field number above
     * them.
     */
    private int tag;

    /** Creates a reader without a message; {@link #wrap} sets one. */
    public ProtoReader() {}

    public void wrap(MemorySegment message, long offset, long length) {
        segment = message;
        start = offset;
        position = offset;
        end = offset + length;
    }

    /**
     * Moves to the next field. Returns false at the end. The caller must read or skip each field.
     */
    public boolean next() {
        if (position == end) {
            return false;
        }
        tag = (int) varint();
        if (tag >>> 3 == 0) {
            throw corrupt("field number 0");
        }
        return true;
    }

    public int field() {
        return tag >>> 3;
    }

    /** Whether the current field has this number and wire type. */
    public boolean is(int field, int wireType) {
        return tag == (field << 3 | wireType);
    }

    public long varint() {
        long value = 0;
        for (int shift = 0; shift < 64; shift += 7) {
            if (position >= end) {
                throw corrupt("a number is cut off");
            }
            byte b = segment.get(Bytes.BYTE, position++);
            value |= (long) (b & 0x7F) << shift;
            if (b >= 0) {
                return value;
            }
        }
        throw corrupt("a number has more than 10 bytes");
    }

    /**
     * Begins a field of the wire type {@link #BYTES}: reads its length, and returns that. {@link
     * #position()} is then the start of its content. The caller must {@link #advance} over the
     * content.
     */
    public int bytes() {
        long length = varint();
        if (length < 0 || length > end - position) {
            throw corrupt("a length of " + length + " goes beyond the end");
        }
        return (int) length;
    }

    public long position() {
        return position;
    }

    public void advance(int bytes) {
        position += bytes;
    }

    /** Skips an unknown field. */
    public void skip() {
        switch (tag & 7) {
            case VARINT -> varint();
            case FIXED64 -> skipFixed(8);
            case BYTES -> advance(bytes());
            case FIXED32 -> skipFixed(4);
            default -> throw corrupt("wire type " + (tag & 7));
        }
    }

    private void skipFixed(int bytes) {
        if (end - position < bytes) {
            throw corrupt("a fixed number is cut off");
        }
        position += bytes;
    }

    private StoreCorruptedException corrupt(String what) {
        return new StoreCorruptedException(
                String.format(
                        Locale.ROOT,
                        "encoded message of %d bytes: at %d: %s",
                        end - start,
                        position - start,
                        what));
    }
}
