package dev.plinth.server.replication.peer.codec;

import dev.plinth.raft.Entry;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.RaftDecodeException;
import io.netty.buffer.ByteBuf;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Consumer;

/**
 * Decodes what {@link AppendEncoder} writes. An append is either a whole message, or a
 * <em>continuation</em> of the previous append, which consists only of entries and a commit index.
 * Link heartbeats, which only keep the connection alive, are skipped. The {@code take} methods
 * return false if the next part of the stream has not arrived completely.
 */
final class AppendDecoder implements StreamDecoder {
    /** The next part of the stream. */
    private enum Expecting {
        KIND,
        COUNT,
        ENTRY_LENGTH,
        ENTRY,
        COMMIT,
        MESSAGE_LENGTH,
        MESSAGE
    }

    private final long remoteId;
    private final long localId;
    private final long frameBytesMax;
    private final SplitFieldReader fieldReader;
    private Expecting expecting = Expecting.KIND;

    /** The term of the previous append, which a continuation has too. */
    private long previousTerm;

    private long previousLastIndex;
    private long entriesLeft;

    /** The size of the current append's entries so far, with their length fields. */
    private long entryBytes;

    private final List<Entry> entries = new ArrayList<>();

    AppendDecoder(long remoteId, long localId, long frameBytesMax) {
        this.remoteId = remoteId;
        this.localId = localId;
        this.frameBytesMax = frameBytesMax;
        this.fieldReader = SplitFieldReader.ofStream(frameBytesMax);
    }

    @Override
    public void decode(ByteBuf in, Consumer<Message> messages) throws StreamFormatException {
        boolean madeProgress = true;
        while (madeProgress) {
            madeProgress =
                    switch (expecting) {
                        case KIND -> takeKind(in);
                        case ENTRY, MESSAGE -> takePayload(in, messages);
                        default -> takeNumber(in, messages);
                    };
        }
    }

    private boolean takeNumber(ByteBuf in, Consumer<Message> messages)
            throws StreamFormatException {
        if (!fieldReader.readNumber(in)) {
            return false;
        }
        long number = fieldReader.takeNumber();
        switch (expecting) {
            case COUNT -> beginEntries(number);
            case ENTRY_LENGTH -> beginEntry(number);
            case MESSAGE_LENGTH -> {
                fieldReader.beginPayload(number);
                expecting = Expecting.MESSAGE;
            }
            case COMMIT -> endContinuation(number, messages);
            case KIND, ENTRY, MESSAGE -> throw new AssertionError(expecting);
        }
        return true;
    }

    private boolean takeKind(ByteBuf in) throws StreamFormatException {
        if (!in.isReadable()) {
            return false;
        }
        int kind = in.readUnsignedByte();
        if (kind == AppendEncoder.CONTINUATION) {
            expecting = Expecting.COUNT;
        } else if (kind == AppendEncoder.WHOLE) {
            expecting = Expecting.MESSAGE_LENGTH;
        } else if (kind != AppendEncoder.LINK_HEARTBEAT) {
            throw new StreamFormatException(
                    String.format(Locale.ROOT, "failed to parse type %d in msgappv2 stream", kind));
        }
        return true;
    }

    private void beginEntries(long count) throws StreamFormatException {
        // Even the shortest entry needs its length field.
        if (count < 0 || count > frameBytesMax / Long.BYTES) {
            throw new StreamFormatException(
                    "an append of %s entries".formatted(Long.toUnsignedString(count)));
        }
        entriesLeft = count;
        entryBytes = 0;
        expecting = count == 0 ? Expecting.COMMIT : Expecting.ENTRY_LENGTH;
    }

    private void beginEntry(long length) throws StreamFormatException {
        fieldReader.beginPayload(length);
        entryBytes += length + Long.BYTES;
        if (entryBytes > frameBytesMax) {
            throw new StreamFormatException(
                    String.format(
                            Locale.ROOT,
                            "rafthttp: error limit exceeded: an append of more than %d bytes",
                            frameBytesMax));
        }
        expecting = Expecting.ENTRY;
    }

    /** Builds the message of a continuation, with the term and index of the previous append. */
    private void endContinuation(long commit, Consumer<Message> messages) {
        List<Entry> taken =
                entries.size() == 1 ? List.of(entries.getFirst()) : List.copyOf(entries);
        entries.clear();
        messages.accept(
                Message.of(MessageType.APP)
                        .from(remoteId)
                        .to(localId)
                        .term(previousTerm)
                        .logTerm(previousTerm)
                        .index(previousLastIndex)
                        .entries(taken)
                        .commit(commit)
                        .build());
        previousLastIndex += taken.size();
        expecting = Expecting.KIND;
    }

    private boolean takePayload(ByteBuf in, Consumer<Message> messages)
            throws StreamFormatException {
        byte[] encoded = fieldReader.readPayload(in);
        if (encoded == null) {
            return false;
        }
        if (expecting == Expecting.ENTRY) {
            try {
                entries.add(Entry.decode(encoded, 0, encoded.length));
            } catch (RaftDecodeException e) {
                throw new StreamFormatException(String.valueOf(e.getMessage()), e);
            }
            entriesLeft--;
            expecting = entriesLeft == 0 ? Expecting.COMMIT : Expecting.ENTRY_LENGTH;
            return true;
        }
        Message message = MessageDecoder.decodeMessage(encoded);
        previousTerm = message.term();
        previousLastIndex = message.index() + message.entries().size();
        expecting = Expecting.KIND;
        messages.accept(message);
        return true;
    }
}
