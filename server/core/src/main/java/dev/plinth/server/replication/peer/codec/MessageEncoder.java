package dev.plinth.server.replication.peer.codec;

import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.WireForm;
import io.netty.buffer.ByteBuf;

/**
 * Encodes the stream of raft messages to a member.
 *
 * <pre>
 *  length (8 bytes, big-endian) | raftpb.Message
 * </pre>
 *
 * <p>While there are no messages, a <em>link heartbeat</em> keeps the connection alive. It looks
 * like a raft heartbeat, but has no sender and no receiver.
 */
final class MessageEncoder implements StreamEncoder {
    private static final Message LINK_HEARTBEAT = Message.of(MessageType.HEARTBEAT).build();

    private final WireForm form;
    private final byte[] shortMessageBuffer = new byte[MessageDecoder.SHORT_BYTES];

    /**
     * @param form the etcd release whose encoding of {@code raftpb.Message} to use
     */
    MessageEncoder(WireForm form) {
        this.form = form;
    }

    @Override
    public void encode(Message message, ByteBuf out) {
        int size = message.encodedSize(form);
        out.writeLong(size);
        if (size <= shortMessageBuffer.length) {
            out.writeBytes(shortMessageBuffer, 0, message.writeTo(shortMessageBuffer, 0, form));
        } else {
            message.writeTo(new BufferSink(out), form);
        }
    }

    @Override
    public void encodeLinkHeartbeat(ByteBuf out) {
        encode(LINK_HEARTBEAT, out);
    }

    static boolean isLinkHeartbeat(Message message) {
        return message.type() == MessageType.HEARTBEAT && message.from() == 0 && message.to() == 0;
    }
}
