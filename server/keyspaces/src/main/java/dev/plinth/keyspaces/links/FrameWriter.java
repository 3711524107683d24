package dev.plinth.keyspaces.links;

import dev.plinth.raft.Message;
import dev.plinth.raft.WireForm;
import dev.plinth.server.replication.peer.codec.StreamEncoder;
import dev.plinth.server.replication.peer.codec.StreamKind;
import io.netty.buffer.ByteBuf;
import org.jspecify.annotations.Nullable;

/** Encodes frames straight into a wire's buffers, many into each. */
final class FrameWriter {
    private static final WireForm FORM = WireForm.V3_7;
    private static final int FIRST_BYTES = 512;
    private static final int BURST_BYTES = 32 << 10;

    private final LinkWire wire;
    private final StreamEncoder encoder = StreamKind.MESSAGE.newEncoder(FORM);
    private @Nullable ByteBuf burst;

    FrameWriter(LinkWire wire) {
        this.wire = wire;
    }

    /** The size of a message's frame. */
    static int size(Message message) {
        return LinkFrame.HEADER_BYTES + message.encodedSize(FORM);
    }

    boolean isWritable() {
        return wire.isWritable();
    }

    /** Writes a frame without a message. */
    void write(LinkFrame.Kind kind, long clusterId, int senderRun, int receiverRun, long value) {
        begin(LinkFrame.HEADER_BYTES, kind, 0, clusterId, senderRun, receiverRun).writeLong(value);
    }

    /**
     * Writes a frame with a message.
     *
     * @param size from {@link #size}
     */
    void write(
            LinkFrame.Kind kind,
            long sequence,
            long clusterId,
            int senderRun,
            int receiverRun,
            Message message,
            int size) {
        // The encoder begins with the length, which ends the header.
        encoder.encode(message, begin(size, kind, sequence, clusterId, senderRun, receiverRun));
    }

    @SuppressWarnings("EnumOrdinal") // see Kind
    private ByteBuf begin(
            int size,
            LinkFrame.Kind kind,
            long sequence,
            long clusterId,
            int senderRun,
            int receiverRun) {
        return room(size)
                .writeLong((long) kind.ordinal() << LinkFrame.SEQUENCE_BITS | sequence)
                .writeLong(clusterId)
                .writeInt(senderRun)
                .writeInt(receiverRun);
    }

    /**
     * Returns a buffer with room for a frame. It begins a new buffer instead of growing the last,
     * which would copy the entries again.
     */
    private ByteBuf room(int size) {
        ByteBuf last = burst;
        if (last != null && last.writableBytes() >= size) {
            return last;
        }
        if (last != null) {
            burst = null;
            wire.write(last);
        }
        ByteBuf next =
                wire.allocate(last == null ? size + FIRST_BYTES : Math.max(size, BURST_BYTES));
        burst = next;
        return next;
    }

    void flush() {
        ByteBuf last = burst;
        if (last != null) {
            burst = null;
            wire.write(last);
            wire.flush();
        }
    }

    void close() {
        if (burst != null) {
            burst.release();
            burst = null;
        }
        wire.close();
    }
}
