package dev.plinth.mvcc.codec;

import java.lang.foreign.MemorySegment;

/**
 * A lease as stored in the database's bucket {@code lease}, in etcd's format {@code leasepb.Lease}.
 *
 * @param id protobuf field 1: the lease's ID
 * @param ttlSeconds field 2: the granted lifetime
 * @param remainingTtlSeconds field 3: the lifetime left at the last checkpoint; 0 means the full
 *     lifetime
 */
public record LeaseRecord(long id, long ttlSeconds, long remainingTtlSeconds) {

    /** Encodes the record in canonical proto3. */
    public byte[] encode() {
        byte[] buffer = new byte[3 * (1 + 10)]; // for each field, a tag and a varint
        // 0x08, 0x10 and 0x18 are the tags of fields 1, 2 and 3.
        int at = KeyValueEncoder.putNumber(buffer, 0, 0x08, id);
        at = KeyValueEncoder.putNumber(buffer, at, 0x10, ttlSeconds);
        at = KeyValueEncoder.putNumber(buffer, at, 0x18, remainingTtlSeconds);
        return java.util.Arrays.copyOf(buffer, at);
    }

    /**
     * Decodes a record.
     *
     * @throws dev.plinth.mvcc.error.StoreCorruptedException if it is invalid
     */
    public static LeaseRecord decode(byte[] bytes) {
        ProtoReader reader = new ProtoReader();
        reader.wrap(MemorySegment.ofArray(bytes), 0, bytes.length);
        long id = 0;
        long ttl = 0;
        long remaining = 0;
        while (reader.next()) {
            if (reader.is(1, ProtoReader.VARINT)) {
                id = reader.varint();
            } else if (reader.is(2, ProtoReader.VARINT)) {
                ttl = reader.varint();
            } else if (reader.is(3, ProtoReader.VARINT)) {
                remaining = reader.varint();
            } else {
                reader.skip();
            }
        }
        return new LeaseRecord(id, ttl, remaining);
    }
}
