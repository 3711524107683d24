package dev.plinth.server.replication.peer.codec;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageParser;
import dev.plinth.raft.RaftDecodeException;
import io.netty.buffer.ByteBuf;
import java.util.function.Consumer;

/**
 * Decodes what {@link MessageEncoder} writes: the length of each message, and the message. Drops
 * link heartbeats, which only keep the connection alive, but passes on each {@link WarmUpNotice}
 * and {@link OriginNotice}.
 */
public final class MessageDecoder implements StreamDecoder {
    /**
     * Messages up to this size are read into a reused array. That covers all messages that have
     * only numeric fields.
     */
    static final int SHORT_BYTES = 128;

    private final SplitFieldReader frames;
    private byte[] shortMessageBuffer = new byte[SHORT_BYTES];
    private MessageParser parser = new MessageParser(shortMessageBuffer);
    private boolean isInMessage;

    MessageDecoder(long frameBytesMax) {
        frames = SplitFieldReader.ofStream(frameBytesMax);
    }

    @Override
    public void decode(ByteBuf in, Consumer<Message> messages) throws StreamFormatException {
        while (true) {
            if (!isInMessage) {
                if (!frames.readNumber(in)) {
                    return;
                }
                long length = frames.takeNumber();
                if (length >= 0 && length <= Math.min(SHORT_BYTES, in.readableBytes())) {
                    emitUnlessLinkHeartbeat(decodeShortMessage(in, (int) length), messages);
                    continue;
                }
                frames.beginPayload(length);
                isInMessage = true;
            }
            byte[] encoded = frames.readPayload(in);
            if (encoded == null) {
                return;
            }
            isInMessage = false;
            emitUnlessLinkHeartbeat(decodeMessage(encoded), messages);
        }
    }

    private static void emitUnlessLinkHeartbeat(Message message, Consumer<Message> messages) {
        // A notice has the form of a link heartbeat, but must not be dropped.
        if (!MessageEncoder.isLinkHeartbeat(message)
                || WarmUpNotice.isNotice(message)
                || OriginNotice.isNotice(message)) {
            messages.accept(message);
        }
    }

    private Message decodeShortMessage(ByteBuf in, int length) throws StreamFormatException {
        in.readBytes(shortMessageBuffer, 0, length);
        try {
            Message message = parser.parse(length);
            if (!message.context().isEmpty()
                    || message.entries().size() + message.responses().size() > 0
                    || message.snapshot() != null) {
                // The message refers to the array, so the next message needs a new one.
                shortMessageBuffer = new byte[SHORT_BYTES];
                parser = new MessageParser(shortMessageBuffer);
            }
            return message;
        } catch (RaftDecodeException e) {
            throw new StreamFormatException(String.valueOf(e.getMessage()), e);
        }
    }

    /** Decodes one message without its length. The result may refer to the array. */
    public static Message decodeMessage(byte[] encoded) throws StreamFormatException {
        try {
            return Message.decode(encoded, 0, encoded.length);
        } catch (RaftDecodeException e) {
            throw new StreamFormatException(String.valueOf(e.getMessage()), e);
        }
    }
}
