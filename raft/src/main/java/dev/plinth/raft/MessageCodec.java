package dev.plinth.raft;

import dev.plinth.raft.encoding.Wire;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes {@link Message}s in the formats of two etcd releases. 3.5 writes numbers even
 * if they are zero, and a snapshot even if it is empty. 3.7 omits both, except for the type, which
 * is always written. The field {@code vote} does not exist in 3.5, so it is omitted in both formats
 * if it is zero.
 */
final class MessageCodec {
    /**
     * How deeply messages may be nested in the field {@code responses}. Real responses contain no
     * further ones, so this is one level more than necessary.
     */
    private static final int NESTING_MAX = 2;

    /**
     * Size of a buffer for the parts of a message other than the entries' payloads. The ten scalar
     * fields need up to 11 bytes each, for a tag and a varint, so there is room to spare.
     */
    private static final int SCRATCH_SIZE = 13 * 11;

    static final String NAME = "raftpb.Message";

    /** What etcd up to 3.6 sends in every message that has no snapshot. */
    private static final byte[] NO_SNAPSHOT = Snapshot.EMPTY.toBytes(WireForm.V3_5);

    private MessageCodec() {}

    static int size(Message m, WireForm form) {
        boolean writesZeros = form == WireForm.V3_5;
        int size = sizeThroughEntries(m, form);
        size += scalarSize(m.commit(), writesZeros);
        Snapshot snapshot = snapshotToWrite(m, writesZeros);
        if (snapshot != null) {
            size += Wire.lengthDelimitedSize(snapshot.encodedSize(form));
        }
        size += writesZeros || m.reject() ? 2 : 0; // a tag and a boolean
        size += scalarSize(m.rejectHint(), writesZeros);
        if (!m.context().isEmpty()) {
            size += Wire.lengthDelimitedSize(m.context().length());
        }
        size += scalarSize(m.vote(), /* writesZeros= */ false);
        for (int i = 0; i < m.responses().size(); i++) {
            Message response = m.responses().get(i);
            size += Wire.lengthDelimitedSize(size(response, form));
        }
        return size;
    }

    /** Size of a number's field, which is 0 if the field is omitted. */
    private static int scalarSize(long value, boolean writesZeros) {
        return writesZeros || value != 0 ? Wire.fieldSize(value) : 0;
    }

    private static @Nullable Snapshot snapshotToWrite(Message m, boolean writesZeros) {
        return m.snapshot() == null && writesZeros ? Snapshot.EMPTY : m.snapshot();
    }

    static int write(Message m, byte[] dst, int pos, WireForm form) {
        pos = writeBeforeEntries(m, dst, pos, form);
        List<Entry> entries = m.entries();
        for (int i = 0; i < entries.size(); i++) {
            Entry entry = entries.get(i);
            pos = Wire.putLength(dst, pos, /* field= */ 7, entry.encodedSize());
            pos = entry.writeTo(dst, pos);
        }
        return writeAfterEntries(m, dst, pos, form);
    }

    /** Writes a message, and passes on the entries' data without copying it. */
    static void write(Message m, GatherSink sink, WireForm form) {
        byte[] scratch = new byte[SCRATCH_SIZE];
        sink.copy(scratch, 0, writeBeforeEntries(m, scratch, 0, form));
        List<Entry> entries = m.entries();
        for (int i = 0; i < entries.size(); i++) {
            Entry entry = entries.get(i);
            int pos = Wire.putLength(scratch, 0, /* field= */ 7, entry.encodedSize());
            if (entry.isContiguous()) {
                Bytes encoded = entry.encoded();
                sink.copy(scratch, 0, pos);
                sink.share(encoded.array(), encoded.offset(), encoded.length());
            } else {
                sink.copy(scratch, 0, entry.writeHeader(scratch, pos));
                if (entry.dataLength() != 0) {
                    sink.share(entry.dataArray(), entry.dataOffset(), entry.dataLength());
                }
            }
        }
        int tailSize = size(m, form) - sizeThroughEntries(m, form);
        byte[] tail = tailSize <= scratch.length ? scratch : new byte[tailSize];
        sink.copy(tail, 0, writeAfterEntries(m, tail, 0, form));
    }

    /** Size of all fields from the type through the last entry. */
    private static int sizeThroughEntries(Message m, WireForm form) {
        boolean writesZeros = form == WireForm.V3_5;
        int size = Wire.fieldSize(m.type().number());
        size += scalarSize(m.to(), writesZeros);
        size += scalarSize(m.from(), writesZeros);
        size += scalarSize(m.term(), writesZeros);
        size += scalarSize(m.logTerm(), writesZeros);
        size += scalarSize(m.index(), writesZeros);
        List<Entry> entries = m.entries();
        for (int i = 0; i < entries.size(); i++) {
            size += Wire.lengthDelimitedSize(entries.get(i).encodedSize());
        }
        return size;
    }

    private static int writeBeforeEntries(Message m, byte[] dst, int pos, WireForm form) {
        boolean writesZeros = form == WireForm.V3_5;
        // A proposal that is bound to one term is encoded with another type.
        pos = Wire.putField(dst, pos, /* field= */ 1, TermProposal.typeOnWire(m).number());
        pos = putScalar(dst, pos, /* field= */ 2, m.to(), writesZeros);
        pos = putScalar(dst, pos, /* field= */ 3, m.from(), writesZeros);
        pos = putScalar(dst, pos, /* field= */ 4, m.term(), writesZeros);
        pos = putScalar(dst, pos, /* field= */ 5, m.logTerm(), writesZeros);
        return putScalar(dst, pos, /* field= */ 6, m.index(), writesZeros);
    }

    private static int writeAfterEntries(Message m, byte[] dst, int pos, WireForm form) {
        boolean writesZeros = form == WireForm.V3_5;
        pos = putScalar(dst, pos, /* field= */ 8, m.commit(), writesZeros);
        Snapshot snapshot = snapshotToWrite(m, writesZeros);
        if (snapshot != null) {
            pos = Wire.putLength(dst, pos, /* field= */ 9, snapshot.encodedSize(form));
            pos = snapshot.writeTo(dst, pos, form);
        }
        pos = putScalar(dst, pos, /* field= */ 10, m.reject() ? 1 : 0, writesZeros);
        pos = putScalar(dst, pos, /* field= */ 11, m.rejectHint(), writesZeros);
        if (!m.context().isEmpty()) {
            pos =
                    Wire.putBytes(
                            dst,
                            pos,
                            /* field= */ 12,
                            m.context().array(),
                            m.context().offset(),
                            m.context().length());
        }
        pos = putScalar(dst, pos, /* field= */ 13, m.vote(), /* writesZeros= */ false);
        for (int i = 0; i < m.responses().size(); i++) {
            Message response = m.responses().get(i);
            pos = Wire.putLength(dst, pos, /* field= */ 14, size(response, form));
            pos = write(response, dst, pos, form);
        }
        return pos;
    }

    private static int putScalar(byte[] dst, int pos, int field, long value, boolean writesZeros) {
        return writesZeros || value != 0 ? Wire.putField(dst, pos, field, value) : pos;
    }

    static Message decode(byte[] array, int offset, int length) throws RaftDecodeException {
        return decode(new WireReader(array, offset, length, NAME), array, /* depth= */ 0);
    }

    private static Message decode(WireReader in, byte[] array, int depth)
            throws RaftDecodeException {
        // The builder's type is a placeholder for the decoded one.
        return decode(in, array, Message.of(MessageType.HUP), depth);
    }

    /**
     * Decodes a message with the builder {@code m}, which must be new or cleared. {@code depth} is
     * 0, except for responses nested in another message.
     */
    static Message decode(WireReader in, byte[] array, Message.Builder m, int depth)
            throws RaftDecodeException {
        if (depth > NESTING_MAX) {
            throw new RaftDecodeException("raftpb.Message: responses nested deeper than " + depth);
        }
        MessageType type = MessageType.HUP; // number 0, the default if the field is absent
        List<Entry> entries = List.of();
        List<Message> responses = List.of();
        while (in.next()) {
            switch (in.field()) {
                case 1 -> type = MessageType.ofNumber(in.number());
                case 2 -> m.to(in.number());
                case 3 -> m.from(in.number());
                case 4 -> m.term(in.number());
                case 5 -> m.logTerm(in.number());
                case 6 -> m.index(in.number());
                case 7 -> {
                    in.delimited();
                    entries = with(entries, Entry.decode(array, in.start(), in.length()));
                }
                case 8 -> m.commit(in.number());
                case 9 -> m.snapshot(snapshot(in, array));
                case 10 -> m.reject(in.bool());
                case 11 -> m.rejectHint(in.number());
                case 12 -> m.context(in.bytes());
                case 13 -> m.vote(in.number());
                case 14 -> responses = with(responses, decode(in.message(NAME), array, depth + 1));
                default -> in.skip();
            }
        }
        if (!entries.isEmpty()) {
            m.entries(List.copyOf(entries));
        }
        if (!responses.isEmpty()) {
            m.responses(List.copyOf(responses));
        }
        return m.build(TermProposal.typeOf(type, m));
    }

    /**
     * Returns the list with one more element; may modify {@code list}. Most lists never get a
     * second element, so only that one creates a list that can grow.
     */
    private static <T> List<T> with(List<T> list, T element) {
        if (list.isEmpty()) {
            return List.of(element);
        }
        List<T> growing = list.size() == 1 ? new ArrayList<>(list) : list;
        growing.add(element);
        return growing;
    }

    private static @Nullable Snapshot snapshot(WireReader in, byte[] array)
            throws RaftDecodeException {
        in.delimited();
        int end = in.start() + in.length();
        return Arrays.equals(array, in.start(), end, NO_SNAPSHOT, 0, NO_SNAPSHOT.length)
                ? null
                : Snapshot.decode(array, in.start(), in.length());
    }
}
