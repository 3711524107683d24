package dev.plinth.server.replication.peer.codec;

import dev.plinth.raft.GatherSink;
import io.netty.buffer.ByteBuf;

/**
 * Copies the pieces of an encoded message to a socket's buffer. It also copies the pieces that
 * {@code share} offers for sending without a copy, because all waiting messages go out in one
 * buffer.
 */
record BufferSink(ByteBuf out) implements GatherSink {
    @Override
    public void copy(byte[] array, int offset, int length) {
        out.writeBytes(array, offset, length);
    }

    @Override
    public void share(byte[] array, int offset, int length) {
        out.writeBytes(array, offset, length);
    }
}
