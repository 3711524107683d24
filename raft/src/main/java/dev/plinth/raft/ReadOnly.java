package dev.plinth.raft;

import dev.plinth.raft.encoding.U64;
import dev.plinth.raft.quorum.JointConfig;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongUnaryOperator;

/**
 * Tracks the linearizable reads that wait until a raft leader has confirmed its leadership
 * (ReadIndex). Reads are numbered in order of arrival, and a read's number is called its
 * <em>position</em>. Each heartbeat carries the number of the last read, and members return it.
 * Once a quorum has returned a number, all reads up to it are confirmed. Numbers never repeat
 * within a term, so an old response cannot confirm a newer read.
 */
final class ReadOnly {
    /**
     * A read.
     *
     * @param position its number
     * @param index the commit index when it arrived
     * @param declared how far followers were allowed to commit by then; see {@link LeaderShortcuts}
     */
    record Pending(long position, long index, long declared, Message request) {}

    private final List<Pending> unconfirmed = new ArrayList<>();
    private long confirmedCount;

    /** The members that have returned a number. */
    private long[] ackIds = {};

    /** The highest number that each of them has returned. */
    private long[] acks = {};

    private final LongUnaryOperator acked = this::ackedBy;

    void reset() {
        unconfirmed.clear();
        confirmedCount = 0;
        ackIds = new long[0];
        acks = new long[0];
    }

    void add(long index, long declared, Message request) {
        unconfirmed.add(new Pending(position() + 1, index, declared, request));
    }

    /** Number of the last read. */
    long position() {
        return confirmedCount + unconfirmed.size();
    }

    /**
     * The context for heartbeats: the number as eight bytes, little-endian. Empty if no read is
     * waiting.
     */
    Bytes heartbeatContext() {
        if (unconfirmed.isEmpty()) {
            return Bytes.EMPTY;
        }
        byte[] context = new byte[Long.BYTES];
        for (int i = 0; i < Long.BYTES; i++) {
            context[i] = (byte) (position() >>> (8 * i));
        }
        return Bytes.wrap(context);
    }

    /** The number in a heartbeat response. An invalid one gives 0, which confirms nothing. */
    static long positionIn(Bytes context) {
        if (context.length() != Long.BYTES) {
            return 0;
        }
        long position = 0;
        for (int i = 0; i < Long.BYTES; i++) {
            position |= (context.get(i) & 0xffL) << (8 * i);
        }
        return position;
    }

    /**
     * Records the number that a member has returned. A number that was never sent, which only a
     * faulty member returns, counts as the last one. Otherwise, it would confirm later reads too.
     */
    void recordAck(long id, long returned) {
        long position = U64.min(returned, position());
        for (int i = 0; i < ackIds.length; i++) {
            if (ackIds[i] == id) {
                acks[i] = U64.max(acks[i], position);
                return;
            }
        }
        ackIds = java.util.Arrays.copyOf(ackIds, ackIds.length + 1);
        acks = java.util.Arrays.copyOf(acks, acks.length + 1);
        ackIds[ackIds.length - 1] = id;
        acks[acks.length - 1] = position;
    }

    private long ackedBy(long id) {
        for (int i = 0; i < ackIds.length; i++) {
            if (ackIds[i] == id) {
                return acks[i];
            }
        }
        return 0;
    }

    /** Removes and returns the reads that a quorum has confirmed, in order of arrival. */
    List<Pending> takeConfirmed(JointConfig voters) {
        // committedIndex finds the highest number that a quorum has returned. Without any voters,
        // it gives the highest possible number, hence the minimum.
        long confirmed = U64.min(voters.committedIndex(acked), position());
        if (U64.le(confirmed, confirmedCount)) {
            return List.of();
        }
        List<Pending> head = unconfirmed.subList(0, (int) (confirmed - confirmedCount));
        List<Pending> taken = List.copyOf(head);
        head.clear();
        confirmedCount = confirmed;
        return taken;
    }
}
