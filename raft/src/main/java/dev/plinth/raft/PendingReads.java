package dev.plinth.raft;

import dev.plinth.raft.encoding.U64;
import dev.plinth.raft.quorum.JointConfig;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongUnaryOperator;

/**
 * Tracks the linearizable reads that wait until a raft leader has confirmed its leadership
 * (ReadIndex). Reads are numbered in order of arrival. Each heartbeat carries the number of the
 * last read, and members return it. Once a quorum has returned a number, all reads up to it are
 * confirmed. Numbers never repeat within a term, so an old response cannot confirm a newer read.
 */
final class PendingReads {
    /**
     * A read.
     *
     * @param number counts the reads of this term, from 1
     * @param index the commit index when it arrived
     * @param declaredIndex how far followers were allowed to commit by then; see {@link
     *     LeaderShortcuts}
     */
    record Read(long number, long index, long declaredIndex, Message request) {}

    private final List<Read> unconfirmed = new ArrayList<>();
    private long confirmedCount;

    /** The members that have returned a number. */
    private long[] ackMemberIds = {};

    /** The highest number that each of them has returned. */
    private long[] ackedReadNumbers = {};

    private final LongUnaryOperator acked = this::readNumberAckedBy;

    void reset() {
        unconfirmed.clear();
        confirmedCount = 0;
        ackMemberIds = new long[0];
        ackedReadNumbers = new long[0];
    }

    void add(long index, long declaredIndex, Message request) {
        unconfirmed.add(new Read(lastReadNumber() + 1, index, declaredIndex, request));
    }

    long lastReadNumber() {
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
            context[i] = (byte) (lastReadNumber() >>> (8 * i));
        }
        return Bytes.wrap(context);
    }

    /** The number in a heartbeat response. An invalid one gives 0, which confirms nothing. */
    static long readNumberIn(Bytes context) {
        if (context.length() != Long.BYTES) {
            return 0;
        }
        long number = 0;
        for (int i = 0; i < Long.BYTES; i++) {
            number |= (context.get(i) & 0xffL) << (8 * i);
        }
        return number;
    }

    /**
     * Records the number that a member has returned. Only a faulty member returns a number that was
     * never sent. Such a number is capped at that of the last read, so that it cannot confirm
     * future reads.
     */
    void recordAck(long id, long returned) {
        long number = U64.min(returned, lastReadNumber());
        for (int i = 0; i < ackMemberIds.length; i++) {
            if (ackMemberIds[i] == id) {
                ackedReadNumbers[i] = U64.max(ackedReadNumbers[i], number);
                return;
            }
        }
        ackMemberIds = java.util.Arrays.copyOf(ackMemberIds, ackMemberIds.length + 1);
        ackedReadNumbers = java.util.Arrays.copyOf(ackedReadNumbers, ackedReadNumbers.length + 1);
        ackMemberIds[ackMemberIds.length - 1] = id;
        ackedReadNumbers[ackedReadNumbers.length - 1] = number;
    }

    private long readNumberAckedBy(long id) {
        for (int i = 0; i < ackMemberIds.length; i++) {
            if (ackMemberIds[i] == id) {
                return ackedReadNumbers[i];
            }
        }
        return 0;
    }

    /** Removes and returns the reads that a quorum has confirmed, in order of arrival. */
    List<Read> takeConfirmed(JointConfig voters) {
        // committedIndex finds the highest number that a quorum has returned. Without any voters,
        // it gives the highest possible number, hence the minimum.
        long confirmed = U64.min(voters.committedIndex(acked), lastReadNumber());
        if (U64.le(confirmed, confirmedCount)) {
            return List.of();
        }
        List<Read> head = unconfirmed.subList(0, (int) (confirmed - confirmedCount));
        List<Read> taken = List.copyOf(head);
        head.clear();
        confirmedCount = confirmed;
        return taken;
    }
}
