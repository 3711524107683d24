package dev.plinth.raft;

import dev.plinth.raft.encoding.Wire;
import java.util.ArrayList;
import java.util.List;

/**
 * Raft's voters and learners ({@code raftpb.ConfState}), as stored in snapshots and in the log's
 * snapshot records. During a change of several members, the configuration is <em>joint</em>: it has
 * an outgoing half with the old voters, and an incoming half with the new ones.
 *
 * @param voters the voters; in a joint configuration, those of the incoming half
 * @param learners members without a vote
 * @param votersOutgoing voters of the outgoing half; empty if the configuration is not joint
 * @param learnersNext voters of the outgoing half that will become learners at the end of the joint
 *     configuration
 * @param autoLeave whether the leader leaves the joint configuration automatically
 * @param autoLeavePresent whether to encode {@code autoLeave} even if it is false
 */
public record ConfState(
        List<Long> voters,
        List<Long> learners,
        List<Long> votersOutgoing,
        List<Long> learnersNext,
        boolean autoLeave,
        boolean autoLeavePresent) {
    /** No members, {@code autoLeave} absent. */
    public static final ConfState EMPTY =
            new ConfState(
                    List.of(),
                    List.of(),
                    List.of(),
                    List.of(),
                    /* autoLeave= */ false,
                    /* autoLeavePresent= */ false);

    public ConfState {
        voters = List.copyOf(voters);
        learners = List.copyOf(learners);
        votersOutgoing = List.copyOf(votersOutgoing);
        learnersNext = List.copyOf(learnersNext);
        autoLeavePresent |= autoLeave;
    }

    /** A configuration that is not joint, {@code autoLeave} absent. */
    public static ConfState of(List<Long> voters, List<Long> learners) {
        return new ConfState(
                voters,
                learners,
                List.of(),
                List.of(),
                /* autoLeave= */ false,
                /* autoLeavePresent= */ false);
    }

    /**
     * Whether both have the same members and the same {@code autoLeave}. Ignores the order, and
     * whether fields are present.
     */
    public boolean isEquivalentTo(ConfState other) {
        return sorted(voters).equals(sorted(other.voters))
                && sorted(learners).equals(sorted(other.learners))
                && sorted(votersOutgoing).equals(sorted(other.votersOutgoing))
                && sorted(learnersNext).equals(sorted(other.learnersNext))
                && autoLeave == other.autoLeave;
    }

    private static List<Long> sorted(List<Long> ids) {
        return ids.stream().sorted(Long::compareUnsigned).toList();
    }

    public int encodedSize(WireForm form) {
        return idsSize(voters)
                + idsSize(learners)
                + idsSize(votersOutgoing)
                + idsSize(learnersNext)
                + (writesAutoLeave(form) ? 2 : 0); // a tag and a boolean
    }

    private boolean writesAutoLeave(WireForm form) {
        return form == WireForm.V3_5 || autoLeavePresent;
    }

    private static int idsSize(List<Long> ids) {
        int size = 0;
        for (long id : ids) {
            size += Wire.fieldSize(id);
        }
        return size;
    }

    /**
     * Writes the encoded form.
     *
     * @return the position after it
     */
    public int writeTo(byte[] dst, int pos, WireForm form) {
        pos = putIds(dst, pos, /* field= */ 1, voters);
        pos = putIds(dst, pos, /* field= */ 2, learners);
        pos = putIds(dst, pos, /* field= */ 3, votersOutgoing);
        pos = putIds(dst, pos, /* field= */ 4, learnersNext);
        if (writesAutoLeave(form)) {
            pos = Wire.putField(dst, pos, /* field= */ 5, autoLeave ? 1 : 0);
        }
        return pos;
    }

    private static int putIds(byte[] dst, int pos, int field, List<Long> ids) {
        for (long id : ids) {
            pos = Wire.putField(dst, pos, field, id);
        }
        return pos;
    }

    public byte[] toBytes(WireForm form) {
        byte[] encoding = new byte[encodedSize(form)];
        writeTo(encoding, 0, form);
        return encoding;
    }

    /**
     * Decodes the result of {@code toBytes}, in either wire form.
     *
     * @throws RaftDecodeException if the bytes are not a configuration
     */
    public static ConfState decode(byte[] array, int offset, int length)
            throws RaftDecodeException {
        return decode(new WireReader(array, offset, length, "raftpb.ConfState"));
    }

    static ConfState decode(WireReader in) throws RaftDecodeException {
        List<Long> voters = new ArrayList<>();
        List<Long> learners = new ArrayList<>();
        List<Long> votersOutgoing = new ArrayList<>();
        List<Long> learnersNext = new ArrayList<>();
        boolean autoLeave = false;
        boolean autoLeavePresent = false;
        while (in.next()) {
            switch (in.field()) {
                case 1 -> in.readRepeatedInto(voters);
                case 2 -> in.readRepeatedInto(learners);
                case 3 -> in.readRepeatedInto(votersOutgoing);
                case 4 -> in.readRepeatedInto(learnersNext);
                case 5 -> {
                    autoLeave = in.bool();
                    autoLeavePresent = true;
                }
                default -> in.skip();
            }
        }
        return new ConfState(
                voters, learners, votersOutgoing, learnersNext, autoLeave, autoLeavePresent);
    }
}
