package dev.plinth.raft;

import dev.plinth.raft.encoding.Wire;
import org.jspecify.annotations.Nullable;

/**
 * A state machine's state, which replaces the log up to an index.
 *
 * @param data opaque to raft; null if absent
 * @param metadata its position in the log
 */
public record Snapshot(@Nullable Bytes data, SnapshotMetadata metadata) {
    public static final Snapshot EMPTY = new Snapshot(/* data= */ null, SnapshotMetadata.EMPTY);

    /** Whether this is an empty snapshot. etcd up to 3.6 sends one in every message. */
    public boolean isEmpty() {
        return metadata.index() == 0;
    }

    public long index() {
        return metadata.index();
    }

    public long term() {
        return metadata.term();
    }

    public int encodedSize(WireForm form) {
        return (data == null ? 0 : Wire.lengthDelimitedSize(data.length()))
                + Wire.lengthDelimitedSize(metadata.encodedSize(form));
    }

    /**
     * Writes the encoded form.
     *
     * @return the position after it
     */
    public int writeTo(byte[] dst, int pos, WireForm form) {
        if (data != null) {
            pos =
                    Wire.putBytes(
                            dst, pos, /* field= */ 1, data.array(), data.offset(), data.length());
        }
        pos = Wire.putLength(dst, pos, /* field= */ 2, metadata.encodedSize(form));
        return metadata.writeTo(dst, pos, form);
    }

    public byte[] toBytes(WireForm form) {
        byte[] encoding = new byte[encodedSize(form)];
        writeTo(encoding, 0, form);
        return encoding;
    }

    /**
     * Decodes a snapshot without copying, so its data shares the array.
     *
     * @throws RaftDecodeException if the bytes are not a snapshot
     */
    public static Snapshot decode(byte[] array, int offset, int length) throws RaftDecodeException {
        return decode(new WireReader(array, offset, length, "raftpb.Snapshot"));
    }

    static Snapshot decode(WireReader in) throws RaftDecodeException {
        Bytes data = null;
        SnapshotMetadata metadata = SnapshotMetadata.EMPTY;
        while (in.next()) {
            switch (in.field()) {
                case 1 -> data = in.bytes();
                case 2 -> metadata = SnapshotMetadata.decode(in.message("raftpb.SnapshotMetadata"));
                default -> in.skip();
            }
        }
        return new Snapshot(data, metadata);
    }
}
