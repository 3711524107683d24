package dev.plinth.server.sim;

import dev.plinth.raft.Bytes;
import dev.plinth.raft.Entry;
import dev.plinth.raft.EntryType;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.replication.consensus.ConsensusMember;
import dev.plinth.server.replication.consensus.MessageReceiver;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/**
 * Checks that one process of a leader loses no forwarded write without a reason, and none without
 * counting it. Such writes enter the log in the order of their arrival. So when one enters it, all
 * earlier ones of that term that are still missing have been dropped.
 */
final class ForwardedCheck {
    /**
     * @param term in which the member was the leader at the arrival; 0 if it was not
     * @param mayHaveFoundNoRoom whether the earlier ones might have filled the queue
     */
    private record Arrived(Bytes data, long term, long nanos, boolean mayHaveFoundNoRoom) {}

    private final int index;
    private final WholeMember member;
    private final SimulatedClock clock;
    private final long queueBytesMax;
    private final Deque<Arrived> missing = new ArrayDeque<>();
    private long missingBytes;
    private long dropped;

    ForwardedCheck(int index, WholeMember member, SimulatedClock clock, SimulationOptions options) {
        this.index = index;
        this.member = member;
        this.clock = clock;
        this.queueBytesMax = options.limits().heapBytes() / 8;
    }

    /** Call this before the member gets a message. */
    void receiving(Message message) {
        if (message.type() != MessageType.PROP) {
            return;
        }
        ConsensusMember raft = member.member();
        boolean isForThisTerm = message.term() == 0 || message.term() == raft.raftTerm();
        long term = isForThisTerm && raft.leaderId() == raft.memberId() ? raft.raftTerm() : 0;
        boolean mayBeFull = missingBytes >= queueBytesMax;
        for (Entry entry : message.entries()) {
            // raft may replace a change of the members with an empty entry.
            long checkedTerm = entry.type() == EntryType.NORMAL ? term : 0;
            missing.add(new Arrived(entry.data(), checkedTerm, clock.monotonicNanos(), mayBeFull));
            missingBytes += entry.dataLength();
        }
    }

    /** Call this before entries are appended to the log. */
    void appending(List<Entry> entries) {
        for (Entry entry : entries) {
            if (missing.stream().anyMatch(arrived -> is(arrived, entry))) {
                for (Arrived first = takeFirst(); !is(first, entry); first = takeFirst()) {
                    if (first.term() == entry.term()) {
                        overtaken(first);
                    }
                }
            }
        }
    }

    private static boolean is(Arrived arrived, Entry entry) {
        return arrived.term() == entry.term() && arrived.data().equals(entry.data());
    }

    private Arrived takeFirst() {
        Arrived first = missing.remove();
        missingBytes -= first.data().length();
        return first;
    }

    private void overtaken(Arrived lost) {
        long waitedNanos = clock.monotonicNanos() - lost.nanos();
        if (waitedNanos < MessageReceiver.PROPOSAL_WAIT_NANOS_MAX && !lost.mayHaveFoundNoRoom()) {
            throw new Violation(
                    "dropped write",
                    "leader %d dropped a forwarded write within %.3f s, although it could have waited"
                            .formatted(index, waitedNanos / 1e9));
        }
        if (++dropped > member.droppedForwardedWrites()) {
            throw new Violation(
                    "dropped write",
                    "leader " + index + " dropped a forwarded write and did not count it");
        }
    }
}
