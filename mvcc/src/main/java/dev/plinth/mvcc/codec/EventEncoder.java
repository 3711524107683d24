package dev.plinth.mvcc.codec;

import java.lang.foreign.MemorySegment;
import java.util.List;

/**
 * Encodes watch events as the protobuf message {@code mvccpb.Event}. Its fields are 1: type (0 for
 * PUT, 1 for DELETE), 2: kv, and 3: prev_kv. A PUT has no type field, because protobuf omits zeros.
 *
 * <p>For a put, kv is the stored pair. For a deletion, it is the key and the revision of the
 * deletion.
 */
public final class EventEncoder {
    // Protobuf tags: the field number times 8, plus 2 for a field with a length.
    private static final int KV_TAG = 0x12;
    private static final int PREV_KV_TAG = 0x1A;

    /** The tag of {@code events}, field 11 of etcdserverpb.WatchResponse. */
    private static final int RESPONSE_EVENTS_TAG = 0x5A;

    /** The type field of a deletion: its tag and its value. */
    private static final byte[] DELETE_TYPE_FIELD = {0x08, 0x01};

    private EventEncoder() {}

    /** Encodes the event of a put, whose encoded pair is at offset {@code at} of {@code source}. */
    public static byte[] put(MemorySegment source, long at, int length) {
        byte[] event = putWithRoom(length);
        MemorySegment.copy(source, Bytes.BYTE, at, event, event.length - length, length);
        return event;
    }

    /**
     * Encodes the event of a put, but leaves {@code length} bytes of room at the end. The caller
     * must write the encoded pair there.
     */
    public static byte[] putWithRoom(int length) {
        byte[] event = new byte[1 + Bytes.varintSize(length) + length];
        event[0] = KV_TAG;
        Bytes.putVarint(event, 1, length);
        return event;
    }

    public static byte[] delete(byte[] key, long revision) {
        byte[] pair = KeyValueEncoder.keyOnly(key, /* create= */ 0, revision, /* version= */ 0);
        // The type field, then the tag, length and content of kv.
        byte[] event = new byte[2 + 1 + Bytes.varintSize(pair.length) + pair.length];
        System.arraycopy(DELETE_TYPE_FIELD, 0, event, 0, 2);
        event[2] = KV_TAG;
        int position = Bytes.putVarint(event, 3, pair.length);
        System.arraycopy(pair, 0, event, position, pair.length);
        return event;
    }

    /** Joins encoded events as they stand in a WatchResponse, each with its tag and length. */
    public static byte[] asResponseFields(List<byte[]> events) {
        int size = 0;
        for (byte[] event : events) {
            size += 1 + Bytes.varintSize(event.length) + event.length;
        }
        byte[] fields = new byte[size];
        int position = 0;
        for (byte[] event : events) {
            fields[position] = RESPONSE_EVENTS_TAG;
            position = Bytes.putVarint(fields, position + 1, event.length);
            System.arraycopy(event, 0, fields, position, event.length);
            position += event.length;
        }
        return fields;
    }

    /** How much a previous pair of this length adds to an event. */
    public static int previousSize(int length) {
        return 1 + Bytes.varintSize(length) + length;
    }

    /**
     * Returns a copy of the event with prev_kv, the pair that it replaced or deleted. That pair is
     * at offset {@code at} of {@code source}.
     */
    public static byte[] withPrevious(byte[] event, MemorySegment source, long at, int length) {
        int from = event.length;
        byte[] result = new byte[from + previousSize(length)];
        System.arraycopy(event, 0, result, 0, from);
        result[from] = PREV_KV_TAG;
        int position = Bytes.putVarint(result, from + 1, length);
        MemorySegment.copy(source, Bytes.BYTE, at, result, position, length);
        return result;
    }
}
