package dev.plinth.raft;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A raft message ({@code raftpb.Message}) between members, or between a node and its own workers,
 * which store and apply its entries. Immutable; entries and bytes are shared, never copied. The
 * {@link #type()} determines which fields are used; the others are zero.
 */
public final class Message {
    private final MessageType type;
    private final long to;
    private final long from;
    private final long term;
    private final long logTerm;
    private final long index;
    private final List<Entry> entries;
    private final long commit;
    private final @Nullable Snapshot snapshot;
    private final boolean reject;
    private final long rejectHint;
    private final Bytes context;
    private final long vote;
    private final List<Message> responses;

    private Message(Builder builder, MessageType messageType) {
        type = messageType;
        to = builder.to;
        from = builder.from;
        term = builder.term;
        logTerm = builder.logTerm;
        index = builder.index;
        entries = builder.entries;
        commit = builder.commit;
        snapshot = builder.snapshot;
        reject = builder.reject;
        rejectHint = builder.rejectHint;
        context = builder.context;
        vote = builder.vote;
        responses = builder.responses;
    }

    public static Builder of(MessageType type) {
        return new Builder(type);
    }

    /** Creates a builder with all fields of this message. */
    public Builder toBuilder() {
        Builder builder = new Builder(type);
        builder.to = to;
        builder.from = from;
        builder.term = term;
        builder.logTerm = logTerm;
        builder.index = index;
        builder.entries = entries;
        builder.commit = commit;
        builder.snapshot = snapshot;
        builder.reject = reject;
        builder.rejectHint = rejectHint;
        builder.context = context;
        builder.vote = vote;
        builder.responses = responses;
        return builder;
    }

    public MessageType type() {
        return type;
    }

    public long to() {
        return to;
    }

    public long from() {
        return from;
    }

    /** The sender's term; 0 in local messages and forwarded requests. */
    public long term() {
        return term;
    }

    /**
     * Term of the entry at {@link #index()}. In a rejected append, the term of the entry at {@link
     * #rejectHint()}.
     */
    public long logTerm() {
        return logTerm;
    }

    public long index() {
        return index;
    }

    public List<Entry> entries() {
        return entries;
    }

    public long commit() {
        return commit;
    }

    /** The snapshot; null if there is none or it is empty. */
    public @Nullable Snapshot snapshot() {
        return snapshot;
    }

    public boolean reject() {
        return reject;
    }

    /** In a rejected append: the highest index at which the two logs may agree. */
    public long rejectHint() {
        return rejectHint;
    }

    /**
     * Bytes that identify a read, or mark the vote request of a leader transfer; empty if absent.
     */
    public Bytes context() {
        return context;
    }

    /** The vote to store, in a {@link MessageType#STORAGE_APPEND}; otherwise 0. */
    public long vote() {
        return vote;
    }

    /**
     * For a storage message: the messages that the worker must deliver after completing the work.
     */
    public List<Message> responses() {
        return responses;
    }

    /** In a {@link MessageType#STORAGE_APPEND}, the hard state to write; empty if unchanged. */
    public HardState hardState() {
        return new HardState(term, vote, commit);
    }

    public int encodedSize(WireForm form) {
        return MessageCodec.size(this, form);
    }

    /**
     * Writes the encoded message, {@link #encodedSize} bytes.
     *
     * @return the position after it
     */
    public int writeTo(byte[] dst, int pos, WireForm form) {
        return MessageCodec.write(this, dst, pos, form);
    }

    /**
     * Writes the encoded message in pieces. Payloads of entries go to {@link GatherSink#share}
     * without a copy.
     */
    public void writeTo(GatherSink sink, WireForm form) {
        MessageCodec.write(this, sink, form);
    }

    public byte[] toBytes(WireForm form) {
        byte[] encoding = new byte[encodedSize(form)];
        writeTo(encoding, 0, form);
        return encoding;
    }

    /**
     * Decodes a message without copying, so its entries, context and snapshot data share the array.
     *
     * @throws RaftDecodeException if the bytes are not a message
     */
    public static Message decode(byte[] array, int offset, int length) throws RaftDecodeException {
        return MessageCodec.decode(array, offset, length);
    }

    @Override
    public String toString() {
        return Long.toHexString(from)
                + "->"
                + Long.toHexString(to)
                + " "
                + type
                + " term:"
                + Long.toUnsignedString(term)
                + " log:"
                + Long.toUnsignedString(logTerm)
                + "/"
                + Long.toUnsignedString(index)
                + " commit:"
                + Long.toUnsignedString(commit)
                + (reject ? " reject hint:" + Long.toUnsignedString(rejectHint) : "")
                + (entries.isEmpty() ? "" : " entries:" + entries.size())
                + (snapshot == null ? "" : " snapshot:" + snapshot.index());
    }

    /** Builds a message. Lists are not copied, so do not change them afterwards. */
    public static final class Builder {
        private MessageType type;
        private long to;
        private long from;
        private long term;
        private long logTerm;
        private long index;
        private List<Entry> entries = List.of();
        private long commit;
        private @Nullable Snapshot snapshot;
        private boolean reject;
        private long rejectHint;
        private Bytes context = Bytes.EMPTY;
        private long vote;
        private List<Message> responses = List.of();

        private Builder(MessageType type) {
            this.type = type;
        }

        long rejectHint() {
            return rejectHint;
        }

        MessageType type() {
            return type;
        }

        long to() {
            return to;
        }

        long from() {
            return from;
        }

        long term() {
            return term;
        }

        public Builder to(long id) {
            to = id;
            return this;
        }

        public Builder from(long id) {
            from = id;
            return this;
        }

        public Builder term(long value) {
            term = value;
            return this;
        }

        public Builder logTerm(long value) {
            logTerm = value;
            return this;
        }

        public Builder index(long value) {
            index = value;
            return this;
        }

        public Builder entries(List<Entry> value) {
            entries = value;
            return this;
        }

        public Builder commit(long value) {
            commit = value;
            return this;
        }

        /** Sets the snapshot. An empty snapshot counts as none. */
        public Builder snapshot(@Nullable Snapshot value) {
            snapshot = value == null || value.isEmpty() ? null : value;
            return this;
        }

        public Builder reject(boolean value) {
            reject = value;
            return this;
        }

        public Builder rejectHint(long value) {
            rejectHint = value;
            return this;
        }

        public Builder context(Bytes value) {
            context = value;
            return this;
        }

        public Builder vote(long value) {
            vote = value;
            return this;
        }

        public Builder hardState(HardState state) {
            term = state.term();
            vote = state.vote();
            commit = state.commit();
            return this;
        }

        public Builder responses(List<Message> value) {
            responses = value;
            return this;
        }

        /** Begins another message. The builder must be new or cleared. */
        Builder type(MessageType newType) {
            type = newType;
            return this;
        }

        /** Builds the message and forgets its fields, so that the builder can be used again. */
        Message buildAndClear() {
            Message message = build();
            clear();
            return message;
        }

        void clear() {
            to(0).from(0).term(0).logTerm(0).index(0).commit(0).vote(0).reject(false).rejectHint(0);
            entries(List.of()).responses(List.of()).snapshot(null).context(Bytes.EMPTY);
        }

        /**
         * Builds the message with another type. The decoder learns the type only after it has
         * created the builder.
         */
        Message build(MessageType decodedType) {
            return new Message(this, decodedType);
        }

        public Message build() {
            return new Message(this, type);
        }
    }
}
