package dev.plinth.raft;

import dev.plinth.raft.encoding.Wire;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The new form of a change of raft's membership, {@code raftpb.ConfChangeV2}: any number of members
 * at once, through a joint configuration if necessary. In a joint configuration, decisions need a
 * majority of both the old and the new voters. The empty change (automatic transition, no members)
 * ends it.
 *
 * @param transition how to move to the new configuration
 * @param changes applied in order
 * @param context opaque to raft; null if absent
 */
public record ConfChangeV2(
        ConfChangeTransition transition, List<Single> changes, @Nullable Bytes context) {
    /** Leaves a joint configuration. */
    public static final ConfChangeV2 LEAVE_JOINT =
            new ConfChangeV2(ConfChangeTransition.AUTO, List.of(), /* context= */ null);

    public ConfChangeV2 {
        changes = List.copyOf(changes);
    }

    /**
     * A change of one member.
     *
     * @param nodeId the member; 0 makes this a no-op
     */
    public record Single(ConfChangeType type, long nodeId) {}

    /** Whether this asks to leave a joint configuration. The context does not matter. */
    boolean leavesJoint() {
        return transition == ConfChangeTransition.AUTO && changes.isEmpty();
    }

    /** Whether this change needs a joint configuration. */
    boolean entersJoint() {
        return transition != ConfChangeTransition.AUTO || changes.size() > 1;
    }

    /** Whether the leader should leave the joint configuration automatically. */
    boolean leavesAutomatically() {
        return transition != ConfChangeTransition.JOINT_EXPLICIT;
    }

    private boolean writesTransition(WireForm form) {
        return form == WireForm.V3_5 || transition != ConfChangeTransition.AUTO;
    }

    public byte[] toBytes(WireForm form) {
        // The transition and each type take 2 bytes: a tag and a number.
        int size = writesTransition(form) ? 2 : 0;
        for (Single change : changes) {
            size += Wire.lengthDelimitedSize(2 + Wire.fieldSize(change.nodeId));
        }
        if (context != null) {
            size += Wire.lengthDelimitedSize(context.length());
        }
        byte[] dst = new byte[size];
        int pos =
                writesTransition(form)
                        ? Wire.putField(dst, 0, /* field= */ 1, transition.number())
                        : 0;
        for (Single change : changes) {
            pos = Wire.putLength(dst, pos, /* field= */ 2, 2 + Wire.fieldSize(change.nodeId));
            pos = Wire.putField(dst, pos, /* field= */ 1, change.type.number());
            pos = Wire.putField(dst, pos, /* field= */ 2, change.nodeId);
        }
        if (context != null) {
            Wire.putBytes(
                    dst, pos, /* field= */ 3, context.array(), context.offset(), context.length());
        }
        return dst;
    }

    public static ConfChangeV2 decode(Bytes encoding) throws RaftDecodeException {
        return decode(encoding.array(), encoding.offset(), encoding.length());
    }

    /**
     * Decodes the result of {@code toBytes}, in either wire form.
     *
     * @throws RaftDecodeException if the bytes are not a configuration change
     */
    public static ConfChangeV2 decode(byte[] array, int offset, int length)
            throws RaftDecodeException {
        WireReader in = new WireReader(array, offset, length, "raftpb.ConfChangeV2");
        ConfChangeTransition transition = ConfChangeTransition.AUTO;
        List<Single> changes = new ArrayList<>();
        Bytes context = null;
        while (in.next()) {
            switch (in.field()) {
                case 1 -> transition = ConfChangeTransition.ofNumber(in.number());
                case 2 -> changes.add(decodeSingle(in.message("raftpb.ConfChangeSingle")));
                case 3 -> context = in.bytes();
                default -> in.skip();
            }
        }
        return new ConfChangeV2(transition, changes, context);
    }

    private static Single decodeSingle(WireReader in) throws RaftDecodeException {
        ConfChangeType type = ConfChangeType.ADD_NODE;
        long nodeId = 0;
        while (in.next()) {
            switch (in.field()) {
                case 1 -> type = ConfChangeType.ofNumber(in.number());
                case 2 -> nodeId = in.number();
                default -> in.skip();
            }
        }
        return new Single(type, nodeId);
    }
}
