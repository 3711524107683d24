package dev.plinth.mvcc.codec;

import java.lang.foreign.MemorySegment;

/**
 * Reads an encoded mvccpb.KeyValue in place. One thread can reuse it for many messages, without
 * allocation.
 */
public final class KeyValueView {
    private final ProtoReader reader = new ProtoReader();
    private MemorySegment segment = MemorySegment.NULL;
    private long keyOffset;
    private int keyLength;
    private long valueOffset;
    private int valueLength;
    private long createRevision;
    private long modRevision;
    private long version;
    private long lease;

    /** Creates a view without a message; {@link #wrap} sets one. */
    public KeyValueView() {}

    /**
     * Parses a message, and returns this view, which then shows it.
     *
     * @throws dev.plinth.mvcc.error.StoreCorruptedException if it is invalid
     */
    public KeyValueView wrap(MemorySegment message, long offset, long length) {
        segment = message;
        keyOffset = valueOffset = offset;
        keyLength = valueLength = 0;
        createRevision = modRevision = version = lease = 0;
        reader.wrap(message, offset, length);
        // The numbers are those of the fields in mvccpb.KeyValue. bytes() reads only a length.
        while (reader.next()) {
            if (reader.is(1, ProtoReader.BYTES)) {
                keyLength = reader.bytes();
                keyOffset = reader.position();
                reader.advance(keyLength);
            } else if (reader.is(5, ProtoReader.BYTES)) {
                valueLength = reader.bytes();
                valueOffset = reader.position();
                reader.advance(valueLength);
            } else if (reader.is(2, ProtoReader.VARINT)) {
                createRevision = reader.varint();
            } else if (reader.is(3, ProtoReader.VARINT)) {
                modRevision = reader.varint();
            } else if (reader.is(4, ProtoReader.VARINT)) {
                version = reader.varint();
            } else if (reader.is(6, ProtoReader.VARINT)) {
                lease = reader.varint();
            } else {
                reader.skip();
            }
        }
        return this;
    }

    /** The segment with the message. The key is at {@link #keyOffset}. */
    public MemorySegment segment() {
        return segment;
    }

    public long keyOffset() {
        return keyOffset;
    }

    public int keyLength() {
        return keyLength;
    }

    public byte[] key() {
        return copy(keyOffset, keyLength);
    }

    public byte[] value() {
        return copy(valueOffset, valueLength);
    }

    /** Where the value begins in {@link #segment}. */
    public long valueOffset() {
        return valueOffset;
    }

    public int valueLength() {
        return valueLength;
    }

    /** Size of the key and value in bytes. */
    public long size() {
        return (long) keyLength + valueLength;
    }

    /** Revision in which the key was created. */
    public long create() {
        return createRevision;
    }

    /** Revision of this put. */
    public long mod() {
        return modRevision;
    }

    /** Number of puts since the key was created, including this one. */
    public long version() {
        return version;
    }

    /** Id of the lease that the key is attached to; 0 if there is none. */
    public long lease() {
        return lease;
    }

    private byte[] copy(long at, int length) {
        byte[] bytes = new byte[length];
        MemorySegment.copy(segment, Bytes.BYTE, at, bytes, 0, length);
        return bytes;
    }
}
