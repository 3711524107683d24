package dev.plinth.server.sim;

import dev.plinth.raft.Entry;
import dev.plinth.server.boot.WholeMember;
import java.util.List;

/** Checks the bytes that one process of a member holds against its limits. */
final class MemoryCheck {
    /**
     * The waiting proposals and the entries that are not applied each get this part of the heap.
     */
    private static final int HEAP_PARTS = 8;

    /** Own proposals, forwarded ones and the current append may each exceed a limit by an entry. */
    private static final int EXCESS_ENTRIES = 3;

    /**
     * Beyond the limit for slow followers, the log holds the backlog and what was applied since the
     * last trim, and that trim had to keep the backlog and what raft had not confirmed yet.
     */
    private static final int BACKLOGS_IN_LOG = 4;

    private final int index;
    private final WholeMember member;
    private final LogRecord record;
    private final SimulationOptions options;
    private final long limitBytes;

    /** A start reads the whole log since the last snapshot. */
    private final long foundBytes;

    private long largestBacklogBytes;

    MemoryCheck(int index, WholeMember member, LogRecord record, SimulationOptions options) {
        this.index = index;
        this.member = member;
        this.record = record;
        this.options = options;
        this.limitBytes =
                options.limits().heapBytes() / HEAP_PARTS
                        + EXCESS_ENTRIES * Workload.entryBytesMax(options);
        this.foundBytes = member.logMemoryBytes();
        this.largestBacklogBytes = foundBytes;
    }

    /** Call this before entries are appended to the log. */
    void appending(List<Entry> entries) {
        // The entries of the batch that is being written have waited in memory together.
        long finished = Math.min(member.member().appliedIndex(), member.member().storedIndex());
        List<Entry> backlog = record.between(finished, entries.getFirst().index());
        long dataBytes = 0;
        for (Entry entry : backlog) {
            dataBytes += entry.dataLength();
        }
        // The message that reaches the limit may exceed it by many entries. No data may follow
        // then, but a new leader must still append its empty entry.
        boolean isFirstOfLeader =
                member.member().leaderId() == member.member().memberId()
                        && entries.stream().allMatch(entry -> entry.dataLength() == 0);
        if (!isFirstOfLeader) {
            require("entries that are not applied and stored", dataBytes, limitBytes + foundBytes);
        }
        largestBacklogBytes = Math.max(largestBacklogBytes, sizeOf(backlog) + sizeOf(entries));

        long catchUpBytes = options.catchUpBytes() * 9L / 8;
        require(
                "log entries",
                member.logMemoryBytes(),
                catchUpBytes + BACKLOGS_IN_LOG * largestBacklogBytes);
        require("waiting proposals", member.waitingProposalBytes(), limitBytes);
    }

    private static long sizeOf(List<Entry> entries) {
        long bytes = 0;
        for (Entry entry : entries) {
            bytes += entry.encodedSize();
        }
        return bytes;
    }

    private void require(String what, long bytes, long bytesMax) {
        if (bytes > bytesMax) {
            throw new Violation(
                    "memory",
                    "member %d holds %d bytes of %s, more than %d"
                            .formatted(index, bytes, what, bytesMax));
        }
    }
}
