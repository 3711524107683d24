package dev.plinth.server.replication.peer.codec;

import dev.plinth.raft.Message;
import io.netty.buffer.ByteBuf;

/**
 * Encodes messages for one connection. Payloads are copied once, from the log's memory to the
 * socket's buffer. An encoder may remember previous messages, so each new connection needs a new
 * encoder. Only for the event loop.
 */
public sealed interface StreamEncoder permits MessageEncoder, AppendEncoder {
    void encode(Message message, ByteBuf out);

    /** Appends a heartbeat that keeps an idle connection alive. */
    void encodeLinkHeartbeat(ByteBuf out);
}
