package dev.plinth.walio.frame;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/**
 * Iterates over the fields of an encoded protobuf message without copying. Invalid input ends in
 * {@link MalformedMessageException}, never in a read outside the message.
 *
 * <pre>{@code while (fields.next()) {
 *     switch (fields.number()) {
 *         case 1 -> type = fields.varint();
 *         default -> {}
 *     } } }</pre>
 *
 * <p>Only one thread may use it. {@link #reset} reuses the object for another message, so a scan
 * allocates only one.
 */
public final class ProtoFields {
    private static final int WIRE_VARINT = 0;
    private static final int WIRE_FIXED64 = 1;
    private static final int WIRE_BYTES = 2;
    private static final int WIRE_FIXED32 = 5;

    private MemorySegment message = MemorySegment.NULL;
    private long at;
    private long end;
    private int number;
    private int wireType;

    /** The value of a varint field, or the length of a bytes field. */
    private long varint;

    private long bytesOffset;

    /** Creates an iterator without a message; {@link #reset} sets one. */
    public ProtoFields() {}

    public ProtoFields(MemorySegment message) {
        reset(message, 0, message.byteSize());
    }

    /** Starts again, on the message in this range of a memory segment. */
    public void reset(MemorySegment segment, long offset, long length) {
        message = segment;
        at = offset;
        end = offset + length;
    }

    /** Moves to the next field. Returns false at the end. */
    public boolean next() throws MalformedMessageException {
        if (at == end) {
            return false;
        }
        long tag = readVarint();
        // A tag has 32 bits: the field number, which is never 0, and three bits for the wire type.
        if (tag >>> 3 == 0 || tag >>> 32 != 0) {
            throw new MalformedMessageException("illegal tag " + (tag >>> 3));
        }
        number = (int) (tag >>> 3);
        wireType = (int) (tag & 7);
        switch (wireType) {
            case WIRE_VARINT -> varint = readVarint();
            case WIRE_BYTES -> {
                varint = readVarint();
                skip(varint);
            }
            case WIRE_FIXED64 -> skip(Long.BYTES);
            case WIRE_FIXED32 -> skip(Integer.BYTES);
            default ->
                    throw new MalformedMessageException(
                            "illegal wire type " + wireType + " of field " + number);
        }
        return true;
    }

    private void skip(long length) throws MalformedMessageException {
        if (length < 0 || length > end - at) {
            throw new MalformedMessageException("field " + number + " ends behind the message");
        }
        bytesOffset = at;
        at += length;
    }

    private long readVarint() throws MalformedMessageException {
        long value = 0;
        for (int shift = 0; shift < 64; shift += 7) {
            if (at == end) {
                throw new MalformedMessageException("ends inside a number");
            }
            byte b = message.get(ValueLayout.JAVA_BYTE, at++);
            value |= (long) (b & 0x7f) << shift;
            if (b >= 0) {
                return value;
            }
        }
        throw new MalformedMessageException("a number is longer than 10 bytes");
    }

    public int number() {
        return number;
    }

    public long varint() throws MalformedMessageException {
        require(WIRE_VARINT);
        return varint;
    }

    /** Offset in the segment at which a bytes field's content starts. */
    public long bytesOffset() throws MalformedMessageException {
        require(WIRE_BYTES);
        return bytesOffset;
    }

    public long bytesLength() throws MalformedMessageException {
        require(WIRE_BYTES);
        return varint;
    }

    /** A copy of a bytes field. */
    public byte[] bytes() throws MalformedMessageException {
        return message.asSlice(bytesOffset(), bytesLength()).toArray(ValueLayout.JAVA_BYTE);
    }

    private void require(int wanted) throws MalformedMessageException {
        if (wireType != wanted) {
            throw new MalformedMessageException(
                    "field " + number + " has wire type " + wireType + " instead of " + wanted);
        }
    }
}
