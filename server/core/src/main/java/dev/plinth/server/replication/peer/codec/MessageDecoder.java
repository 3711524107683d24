package dev.plinth.server.replication.peer.codec;

import dev.plinth.raft.Message;
import dev.plinth.raft.RaftDecodeException;
import io.netty.buffer.ByteBuf;
import java.util.function.Consumer;

/**
 * Decodes what {@link MessageEncoder} writes: the length of each message, and the message. Drops
 * link heartbeats, which only keep the connection alive.
 */
public final class MessageDecoder implements StreamDecoder {
    private final SplitFieldReader frames;
    private boolean isInMessage;

    MessageDecoder(long frameBytesMax) {
        frames = new SplitFieldReader(frameBytesMax);
    }

    @Override
    public void decode(ByteBuf in, Consumer<Message> messages) throws StreamFormatException {
        while (true) {
            if (!isInMessage) {
                if (!frames.readNumber(in)) {
                    return;
                }
                frames.beginPayload(frames.number());
                isInMessage = true;
            }
            byte[] encoded = frames.readPayload(in);
            if (encoded == null) {
                return;
            }
            isInMessage = false;
            Message message = message(encoded);
            if (!MessageEncoder.isLinkHeartbeat(message)) {
                messages.accept(message);
            }
        }
    }

    public static Message message(byte[] encoded) throws StreamFormatException {
        try {
            return Message.decode(encoded, 0, encoded.length);
        } catch (RaftDecodeException e) {
            throw new StreamFormatException(String.valueOf(e.getMessage()), e);
        }
    }
}
