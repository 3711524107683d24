package dev.plinth.mvcc.codec;

import java.lang.foreign.MemorySegment;
import java.util.List;

/**
 * Writes mvccpb.Event: 1 type (PUT 0, DELETE 1), 2 kv, 3 prev_kv.
 *
 * <p>For a put, kv is the stored pair. For a deletion, it is the key and the revision of the
 * deletion.
 */
public final class EventEncoder {
    private static final int KV = 0x12;
    private static final int PREV_KV = 0x1A;

    /** Field 11 of etcdserverpb.WatchResponse. */
    private static final int EVENT_OF_RESPONSE = 0x5A;

    private static final byte[] DELETE = {0x08, 0x01};

    private EventEncoder() {}

    public static byte[] put(MemorySegment source, long at, int length) {
        byte[] event = putWithRoom(length);
        MemorySegment.copy(source, Bytes.BYTE, at, event, event.length - length, length);
        return event;
    }

    /** A put whose last {@code length} bytes the caller must fill with the pair. */
    public static byte[] putWithRoom(int length) {
        byte[] event = new byte[1 + Bytes.varintSize(length) + length];
        event[0] = KV;
        Bytes.putVarint(event, 1, length);
        return event;
    }

    public static byte[] delete(byte[] key, long revision) {
        byte[] pair = KeyValueEncoder.keyOnly(key, 0, revision, 0);
        byte[] event = new byte[2 + 1 + Bytes.varintSize(pair.length) + pair.length];
        System.arraycopy(DELETE, 0, event, 0, 2);
        event[2] = KV;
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
            fields[position] = EVENT_OF_RESPONSE;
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

    /** Adds the previous pair, which this event replaced or deleted. */
    public static byte[] withPrevious(byte[] event, MemorySegment source, long at, int length) {
        int from = event.length;
        byte[] result = new byte[from + previousSize(length)];
        System.arraycopy(event, 0, result, 0, from);
        result[from] = PREV_KV;
        int position = Bytes.putVarint(result, from + 1, length);
        MemorySegment.copy(source, Bytes.BYTE, at, result, position, length);
        return result;
    }
}
