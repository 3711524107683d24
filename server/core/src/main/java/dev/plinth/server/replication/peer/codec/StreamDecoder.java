package dev.plinth.server.replication.peer.codec;

import dev.plinth.raft.Message;
import io.netty.buffer.ByteBuf;
import java.util.function.Consumer;

/**
 * Decodes the stream of raft messages on one connection from a peer. Frames may be split at any
 * point.
 */
public sealed interface StreamDecoder permits MessageDecoder, AppendDecoder {
    long FRAME_BYTES_MAX = 512L << 20;

    /**
     * Decodes the available bytes and passes on all complete messages. Drops link heartbeats, which
     * only keep the connection alive.
     *
     * @throws StreamFormatException if the bytes are invalid; the connection must then be closed
     */
    void decode(ByteBuf in, Consumer<Message> messages) throws StreamFormatException;
}
