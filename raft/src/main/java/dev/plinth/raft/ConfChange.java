package dev.plinth.raft;

import dev.plinth.raft.encoding.Wire;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The old form of a change of raft's membership, {@code raftpb.ConfChange}: a single member,
 * without a joint configuration.
 *
 * @param id the application's id for the change, 0 if it has none
 * @param type what to do with the member
 * @param nodeId the member; 0 makes the change a no-op, which is how an application rejects a
 *     committed change
 * @param context opaque to raft; null if absent
 */
public record ConfChange(long id, ConfChangeType type, long nodeId, @Nullable Bytes context) {
    /** A change without id and context. */
    public static ConfChange of(ConfChangeType type, long nodeId) {
        return new ConfChange(/* id= */ 0, type, nodeId, /* context= */ null);
    }

    public ConfChangeV2 asV2() {
        return new ConfChangeV2(
                ConfChangeTransition.AUTO, List.of(new ConfChangeV2.Single(type, nodeId)), context);
    }

    private boolean writesId(WireForm form) {
        return form == WireForm.V3_5 || id != 0;
    }

    public byte[] toBytes(WireForm form) {
        // The type takes 2 bytes: its tag and its number.
        int size = (writesId(form) ? Wire.fieldSize(id) : 0) + 2 + Wire.fieldSize(nodeId);
        if (context != null) {
            size += Wire.lengthDelimitedSize(context.length());
        }
        byte[] dst = new byte[size];
        int pos = writesId(form) ? Wire.putField(dst, 0, /* field= */ 1, id) : 0;
        pos = Wire.putField(dst, pos, /* field= */ 2, type.number());
        pos = Wire.putField(dst, pos, /* field= */ 3, nodeId);
        if (context != null) {
            Wire.putBytes(
                    dst, pos, /* field= */ 4, context.array(), context.offset(), context.length());
        }
        return dst;
    }

    public static ConfChange decode(Bytes encoding) throws RaftDecodeException {
        return decode(encoding.array(), encoding.offset(), encoding.length());
    }

    /**
     * Decodes the result of {@code toBytes}, in either wire form.
     *
     * @throws RaftDecodeException if the bytes are not a configuration change
     */
    public static ConfChange decode(byte[] array, int offset, int length)
            throws RaftDecodeException {
        WireReader in = new WireReader(array, offset, length, "raftpb.ConfChange");
        long id = 0;
        ConfChangeType type = ConfChangeType.ADD_NODE;
        long nodeId = 0;
        Bytes context = null;
        while (in.next()) {
            switch (in.field()) {
                case 1 -> id = in.number();
                case 2 -> type = ConfChangeType.ofNumber(in.number());
                case 3 -> nodeId = in.number();
                case 4 -> context = in.bytes();
                default -> in.skip();
            }
        }
        return new ConfChange(id, type, nodeId, context);
    }
}
