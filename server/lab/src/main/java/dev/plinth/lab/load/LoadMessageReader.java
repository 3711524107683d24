package dev.plinth.lab.load;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.io.IOException;

/**
 * Splits the bytes that a {@link LoadStream} receives into gRPC messages. It copies a message only
 * if that spans several frames.
 */
final class LoadMessageReader {
    /** Receives a message without its prefix. The bytes are valid until it returns. */
    @FunctionalInterface
    interface Receiver {
        void message(ByteBuf message) throws IOException;
    }

    private final Receiver receiver;

    private final ByteBuf partial = Unpooled.buffer();

    LoadMessageReader(Receiver receiver) {
        this.receiver = receiver;
    }

    void add(ByteBuf bytes) throws IOException {
        if (partial.isReadable()) {
            partial.writeBytes(bytes);
            messages(partial);
            partial.discardReadBytes();
        } else {
            messages(bytes);
            partial.clear().writeBytes(bytes);
        }
    }

    private void messages(ByteBuf in) throws IOException {
        while (in.readableBytes() >= LoadStream.PREFIX_BYTES) {
            long length = in.getUnsignedInt(in.readerIndex() + 1);
            if (length > in.readableBytes() - LoadStream.PREFIX_BYTES) {
                return;
            }
            receiver.message(in.skipBytes(LoadStream.PREFIX_BYTES).readSlice((int) length));
        }
    }
}
