package dev.plinth.raft;

import dev.plinth.raft.encoding.Wire;
import java.util.List;

/**
 * Reads protobuf fields from untrusted bytes. It checks each length against the remaining bytes
 * before using it. So invalid input causes a {@link RaftDecodeException}, never a large allocation.
 */
final class WireReader {
    private final byte[] array;
    private int limit;
    private final String messageName;
    private int pos;
    private int field;
    private int wireType;

    /** Position and length of the last length-delimited field. */
    private int start;

    private int length;

    WireReader(byte[] array, int offset, int length, String messageName) {
        java.util.Objects.checkFromIndexSize(offset, length, array.length);
        this.array = array;
        this.pos = offset;
        this.limit = offset + length;
        this.messageName = messageName;
    }

    /**
     * Starts to read another message, which consists of the first {@code bytes} bytes of the array.
     */
    void restart(int bytes) {
        java.util.Objects.checkFromIndexSize(0, bytes, array.length);
        pos = 0;
        limit = bytes;
        field = 0;
    }

    /** Moves to the next field. Returns false at the end. */
    boolean next() throws RaftDecodeException {
        if (pos == limit) {
            return false;
        }
        long tag = varint();
        // A tag has the field number above three bits for the wire type. It must fit into 32 bits.
        if (tag >>> 3 == 0 || tag >>> 32 != 0) {
            throw malformed("field number " + (tag >>> 3));
        }
        field = (int) (tag >>> 3);
        wireType = (int) tag & 7;
        return true;
    }

    int field() {
        return field;
    }

    long number() throws RaftDecodeException {
        expect(Wire.VARINT);
        return varint();
    }

    boolean bool() throws RaftDecodeException {
        return number() != 0;
    }

    /**
     * Reads the length of a length-delimited field. {@link #start()} and {@link #length()} then
     * give its range.
     */
    void readLengthDelimited() throws RaftDecodeException {
        expect(Wire.LENGTH_DELIMITED);
        long size = varint();
        if (size < 0 || size > limit - pos) {
            throw malformed(
                    "length "
                            + Long.toUnsignedString(size)
                            + " with "
                            + (limit - pos)
                            + " bytes left");
        }
        start = pos;
        length = (int) size;
        pos += length;
    }

    Bytes bytes() throws RaftDecodeException {
        readLengthDelimited();
        return Bytes.wrap(array, start, length);
    }

    WireReader message(String name) throws RaftDecodeException {
        readLengthDelimited();
        return new WireReader(array, start, length, name);
    }

    int start() {
        return start;
    }

    int length() {
        return length;
    }

    /**
     * Reads a repeated field of numbers into a list: a single number, or several if the field is
     * packed.
     */
    void readRepeatedInto(List<Long> numbers) throws RaftDecodeException {
        if (wireType == Wire.VARINT) {
            numbers.add(varint());
            return;
        }
        WireReader packed = message(messageName);
        while (packed.pos < packed.limit) {
            numbers.add(packed.varint());
        }
    }

    void skip() throws RaftDecodeException {
        switch (wireType) {
            case Wire.VARINT -> varint();
            case Wire.FIXED64 -> advance(8);
            case Wire.LENGTH_DELIMITED -> readLengthDelimited();
            case Wire.FIXED32 -> advance(4);
            default -> throw malformed("wire type " + wireType);
        }
    }

    private void advance(int count) throws RaftDecodeException {
        if (limit - pos < count) {
            throw malformed("end inside a field");
        }
        pos += count;
    }

    private void expect(int expected) throws RaftDecodeException {
        if (wireType != expected) {
            throw malformed("wire type " + wireType + " where " + expected + " is expected");
        }
    }

    private long varint() throws RaftDecodeException {
        long value = 0;
        for (int shift = 0; shift < 64; shift += 7) {
            if (pos == limit) {
                throw malformed("end inside a number");
            }
            byte b = array[pos++];
            value |= (long) (b & 0x7f) << shift;
            if (b >= 0) {
                return value;
            }
        }
        throw malformed("number longer than 64 bits");
    }

    private RaftDecodeException malformed(String found) {
        return new RaftDecodeException(
                messageName + ": field " + field + " at byte " + pos + ": " + found);
    }
}
