package dev.plinth.keyspaces.links;

import dev.plinth.raft.Message;
import dev.plinth.raft.WireForm;
import dev.plinth.server.replication.peer.codec.StreamEncoder;
import dev.plinth.server.replication.peer.codec.StreamKind;
import io.netty.buffer.ByteBuf;
import org.jspecify.annotations.Nullable;

/**
 * Encodes {@linkplain LinkFrame frames} directly into the buffers of one connection, so that many
 * frames share a buffer. In a frame's header, a <em>run</em> is a number that identifies one start
 * of a replica.
 */
final class FrameWriter {
    private static final WireForm FORM = WireForm.V3_7;

    /** The room for further frames in the first buffer after a flush. */
    private static final int FIRST_SPARE_BYTES = 512;

    /** The least size of each later buffer. */
    private static final int BUFFER_BYTES = 32 << 10;

    private final LinkWire wire;
    private final StreamEncoder encoder = StreamKind.MESSAGE.newEncoder(FORM);
    private @Nullable ByteBuf buffer;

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

    /** Writes a frame without a message. The meaning of {@code value} depends on the kind. */
    void write(LinkFrame.Kind kind, long clusterId, int senderRun, int receiverRun, long value) {
        writeHeaderStart(
                        LinkFrame.HEADER_BYTES,
                        kind,
                        /* sequence= */ 0,
                        clusterId,
                        senderRun,
                        receiverRun)
                .writeLong(value);
    }

    /** Writes the first frame of a contact, which reports that no bytes have been taken yet. */
    void writeReady(long clusterId, int senderRun, int receiverRun) {
        writeHeaderStart(
                        LinkFrame.HEADER_BYTES,
                        LinkFrame.Kind.TAKEN,
                        LinkFrame.READS_NOTICES,
                        clusterId,
                        senderRun,
                        receiverRun)
                .writeLong(0);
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
        // The encoder first writes the message's length, which is the last number of the header.
        encoder.encode(
                message, writeHeaderStart(size, kind, sequence, clusterId, senderRun, receiverRun));
    }

    @SuppressWarnings("EnumOrdinal") // the ordinals are the numbers on the wire
    private ByteBuf writeHeaderStart(
            int frameBytes,
            LinkFrame.Kind kind,
            long sequence,
            long clusterId,
            int senderRun,
            int receiverRun) {
        return bufferWithRoom(frameBytes)
                .writeLong((long) kind.ordinal() << LinkFrame.SEQUENCE_BITS | sequence)
                .writeLong(clusterId)
                .writeInt(senderRun)
                .writeInt(receiverRun);
    }

    /**
     * Returns a buffer with room for a frame. It begins a new buffer instead of growing the last,
     * which would copy the entries again.
     */
    private ByteBuf bufferWithRoom(int size) {
        ByteBuf last = buffer;
        if (last != null && last.writableBytes() >= size) {
            return last;
        }
        if (last != null) {
            buffer = null;
            wire.write(last);
        }
        ByteBuf next =
                wire.allocate(
                        last == null ? size + FIRST_SPARE_BYTES : Math.max(size, BUFFER_BYTES));
        buffer = next;
        return next;
    }

    void flush() {
        ByteBuf last = buffer;
        if (last != null) {
            buffer = null;
            wire.write(last);
            wire.flush();
        }
    }

    void close() {
        if (buffer != null) {
            buffer.release();
            buffer = null;
        }
        wire.close();
    }
}
