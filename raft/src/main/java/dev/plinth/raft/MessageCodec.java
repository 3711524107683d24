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

    static int size(Message message, WireForm form) {
        boolean writesZeros = form == WireForm.V3_5;
        int size = sizeThroughEntries(message, form);
        size += scalarSize(message.commit(), writesZeros);
        Snapshot snapshot = snapshotToWrite(message, writesZeros);
        if (snapshot != null) {
            size += Wire.lengthDelimitedSize(snapshot.encodedSize(form));
        }
        size += writesZeros || message.reject() ? 2 : 0; // a tag and a boolean
        size += scalarSize(message.rejectHint(), writesZeros);
        if (!message.context().isEmpty()) {
            size += Wire.lengthDelimitedSize(message.context().length());
        }
        size += scalarSize(message.vote(), /* writesZeros= */ false);
        for (int i = 0; i < message.responses().size(); i++) {
            Message response = message.responses().get(i);
            size += Wire.lengthDelimitedSize(size(response, form));
        }
        return size;
    }

    /** Size of a number's field, which is 0 if the field is omitted. */
    private static int scalarSize(long value, boolean writesZeros) {
        return writesZeros || value != 0 ? Wire.fieldSize(value) : 0;
    }

    private static @Nullable Snapshot snapshotToWrite(Message message, boolean writesZeros) {
        return message.snapshot() == null && writesZeros ? Snapshot.EMPTY : message.snapshot();
    }

    static int write(Message message, byte[] dst, int pos, WireForm form) {
        pos = writeBeforeEntries(message, dst, pos, form);
        List<Entry> entries = message.entries();
        for (int i = 0; i < entries.size(); i++) {
            Entry entry = entries.get(i);
            pos = Wire.putLength(dst, pos, /* field= */ 7, entry.encodedSize());
            pos = entry.writeTo(dst, pos);
        }
        return writeAfterEntries(message, dst, pos, form);
    }

    /** Writes a message, and passes on the entries' data without copying it. */
    static void write(Message message, GatherSink sink, WireForm form) {
        byte[] scratch = new byte[SCRATCH_SIZE];
        sink.copy(scratch, 0, writeBeforeEntries(message, scratch, 0, form));
        List<Entry> entries = message.entries();
        for (int i = 0; i < entries.size(); i++) {
            Entry entry = entries.get(i);
            int pos = Wire.putLength(scratch, 0, /* field= */ 7, entry.encodedSize());
            // A contiguous entry has its whole encoding in one piece. Any other needs its header
            // written.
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
        int tailSize = size(message, form) - sizeThroughEntries(message, form);
        byte[] tail = tailSize <= scratch.length ? scratch : new byte[tailSize];
        sink.copy(tail, 0, writeAfterEntries(message, tail, 0, form));
    }

    /** Size of all fields from the type through the last entry. */
    private static int sizeThroughEntries(Message message, WireForm form) {
        boolean writesZeros = form == WireForm.V3_5;
        int size = Wire.fieldSize(message.type().number());
        size += scalarSize(message.to(), writesZeros);
        size += scalarSize(message.from(), writesZeros);
        size += scalarSize(message.term(), writesZeros);
        size += scalarSize(message.logTerm(), writesZeros);
        size += scalarSize(message.index(), writesZeros);
        List<Entry> entries = message.entries();
        for (int i = 0; i < entries.size(); i++) {
            size += Wire.lengthDelimitedSize(entries.get(i).encodedSize());
        }
        return size;
    }

    private static int writeBeforeEntries(Message message, byte[] dst, int pos, WireForm form) {
        boolean writesZeros = form == WireForm.V3_5;
        // A proposal that is valid in only one term has another type on the wire; see TermProposal.
        pos = Wire.putField(dst, pos, /* field= */ 1, TermProposal.typeOnWire(message).number());
        pos = putScalar(dst, pos, /* field= */ 2, message.to(), writesZeros);
        pos = putScalar(dst, pos, /* field= */ 3, message.from(), writesZeros);
        pos = putScalar(dst, pos, /* field= */ 4, message.term(), writesZeros);
        pos = putScalar(dst, pos, /* field= */ 5, message.logTerm(), writesZeros);
        return putScalar(dst, pos, /* field= */ 6, message.index(), writesZeros);
    }

    private static int writeAfterEntries(Message message, byte[] dst, int pos, WireForm form) {
        boolean writesZeros = form == WireForm.V3_5;
        pos = putScalar(dst, pos, /* field= */ 8, message.commit(), writesZeros);
        Snapshot snapshot = snapshotToWrite(message, writesZeros);
        if (snapshot != null) {
            pos = Wire.putLength(dst, pos, /* field= */ 9, snapshot.encodedSize(form));
            pos = snapshot.writeTo(dst, pos, form);
        }
        pos = putScalar(dst, pos, /* field= */ 10, message.reject() ? 1 : 0, writesZeros);
        pos = putScalar(dst, pos, /* field= */ 11, message.rejectHint(), writesZeros);
        if (!message.context().isEmpty()) {
            pos =
                    Wire.putBytes(
                            dst,
                            pos,
                            /* field= */ 12,
                            message.context().array(),
                            message.context().offset(),
                            message.context().length());
        }
        pos = putScalar(dst, pos, /* field= */ 13, message.vote(), /* writesZeros= */ false);
        for (int i = 0; i < message.responses().size(); i++) {
            Message response = message.responses().get(i);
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
     * Decodes a message with {@code builder}, which must be new or cleared. {@code depth} is 0,
     * except for responses nested in another message.
     */
    static Message decode(WireReader in, byte[] array, Message.Builder builder, int depth)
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
                case 2 -> builder.to(in.number());
                case 3 -> builder.from(in.number());
                case 4 -> builder.term(in.number());
                case 5 -> builder.logTerm(in.number());
                case 6 -> builder.index(in.number());
                case 7 -> {
                    in.readLengthDelimited();
                    entries = append(entries, Entry.decode(array, in.start(), in.length()));
                }
                case 8 -> builder.commit(in.number());
                case 9 -> builder.snapshot(decodeSnapshot(in, array));
                case 10 -> builder.reject(in.bool());
                case 11 -> builder.rejectHint(in.number());
                case 12 -> builder.context(in.bytes());
                case 13 -> builder.vote(in.number());
                case 14 ->
                        responses = append(responses, decode(in.message(NAME), array, depth + 1));
                default -> in.skip();
            }
        }
        if (!entries.isEmpty()) {
            builder.entries(List.copyOf(entries));
        }
        if (!responses.isEmpty()) {
            builder.responses(List.copyOf(responses));
        }
        return builder.build(TermProposal.typeOf(type, builder));
    }

    /**
     * Returns the list with one more element; may modify {@code list}. Most lists have a single
     * element, so an {@code ArrayList} is only created for the second.
     */
    private static <T> List<T> append(List<T> list, T element) {
        if (list.isEmpty()) {
            return List.of(element);
        }
        List<T> growing = list.size() == 1 ? new ArrayList<>(list) : list;
        growing.add(element);
        return growing;
    }

    private static @Nullable Snapshot decodeSnapshot(WireReader in, byte[] array)
            throws RaftDecodeException {
        in.readLengthDelimited();
        int end = in.start() + in.length();
        return Arrays.equals(array, in.start(), end, NO_SNAPSHOT, 0, NO_SNAPSHOT.length)
                ? null
                : Snapshot.decode(array, in.start(), in.length());
    }
}
