package dev.plinth.raft;

/**
 * Decodes one raft message after another from the same array. Unlike {@link Message#decode}, it
 * reuses its reader and builder, so it allocates only the messages themselves. Not thread-safe.
 */
public final class MessageParser {
    private final byte[] array;
    private final WireReader in;

    /** The type HUP is only a placeholder: each decoded message gets its own type. */
    private final Message.Builder builder = Message.of(MessageType.HUP);

    /** Creates a parser for the messages that the caller puts at the start of this array. */
    public MessageParser(byte[] array) {
        this.array = array;
        this.in = new WireReader(array, /* offset= */ 0, /* length= */ 0, MessageCodec.NAME);
    }

    /**
     * Decodes the first bytes of the array, as {@link Message#decode} does. Entries, a context and
     * a snapshot share the array, so it must not change while they are in use.
     *
     * @throws RaftDecodeException if the bytes are not a message
     */
    public Message parse(int length) throws RaftDecodeException {
        in.restart(length);
        builder.clear();
        return MessageCodec.decode(in, array, builder, /* depth= */ 0);
    }
}
