package dev.plinth.walio;

import dev.plinth.walio.frame.MalformedMessageException;
import dev.plinth.walio.frame.ProtoFields;
import dev.plinth.walio.frame.Varint;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/**
 * Decodes the protobuf messages in the write-ahead log's records, and encodes snapshot marks. It
 * knows only the few fields that the log itself needs. An absent numeric field means 0: etcd 3.7
 * omits zeros, 3.5 writes them. The comments list the field numbers of each message.
 */
final class RecordCodec {
    private RecordCodec() {}

    /**
     * Decodes a raftpb.Entry, whose fields are Type 1, Term 2, Index 3, Data 4. An entry at or
     * below {@code snapshotIndex} is returned without its bytes, because nobody needs them.
     */
    static LogEntry decodeEntry(MemorySegment data, long snapshotIndex)
            throws MalformedMessageException {
        long type = 0;
        long term = 0;
        long index = 0;
        ProtoFields fields = new ProtoFields(data);
        while (fields.next()) {
            switch (fields.number()) {
                case 1 -> type = fields.varint();
                case 2 -> term = fields.varint();
                case 3 -> index = fields.varint();
                default -> {}
            }
        }
        boolean isNeeded = Long.compareUnsigned(index, snapshotIndex) > 0;
        return new LogEntry(
                index,
                term,
                (int) type,
                isNeeded ? data.toArray(ValueLayout.JAVA_BYTE) : new byte[0]);
    }

    /** Decodes a raftpb.HardState, whose fields are term 1, vote 2, commit 3. */
    static LogState decodeState(MemorySegment data) throws MalformedMessageException {
        long term = 0;
        long vote = 0;
        long commit = 0;
        ProtoFields fields = new ProtoFields(data);
        while (fields.next()) {
            switch (fields.number()) {
                case 1 -> term = fields.varint();
                case 2 -> vote = fields.varint();
                case 3 -> commit = fields.varint();
                default -> {}
            }
        }
        return new LogState(term, vote, commit, data.toArray(ValueLayout.JAVA_BYTE));
    }

    /** Decodes a walpb.Snapshot, whose fields are index 1, term 2, conf_state 3. */
    static SnapshotMark decodeSnapshotMark(MemorySegment data) throws MalformedMessageException {
        long index = 0;
        long term = 0;
        byte[] confState = null;
        ProtoFields fields = new ProtoFields(data);
        while (fields.next()) {
            switch (fields.number()) {
                case 1 -> index = fields.varint();
                case 2 -> term = fields.varint();
                case 3 -> confState = fields.bytes();
                default -> {}
            }
        }
        return new SnapshotMark(index, term, confState);
    }

    /**
     * Encodes a walpb.Snapshot. It writes index and term even when they are 0, as all etcd versions
     * do.
     */
    static byte[] encode(SnapshotMark mark) {
        byte[] confState = mark.confState();
        // Each field takes one byte for its tag, in addition to its value.
        int size = 2 + Varint.size(mark.index()) + Varint.size(mark.term());
        if (confState != null) {
            size += 1 + Varint.size(confState.length) + confState.length;
        }
        byte[] bytes = new byte[size];
        MemorySegment target = MemorySegment.ofArray(bytes);
        // 0x08, 0x10 and 0x1a are the protobuf tags of the fields 1, 2 and 3.
        target.set(ValueLayout.JAVA_BYTE, 0, (byte) 0x08);
        long at = Varint.put(target, 1, mark.index());
        target.set(ValueLayout.JAVA_BYTE, at, (byte) 0x10);
        at = Varint.put(target, at + 1, mark.term());
        if (confState != null) {
            target.set(ValueLayout.JAVA_BYTE, at, (byte) 0x1a);
            at = Varint.put(target, at + 1, confState.length);
            MemorySegment.copy(confState, 0, target, ValueLayout.JAVA_BYTE, at, confState.length);
        }
        return bytes;
    }
}
