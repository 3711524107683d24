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
        void onMessage(ByteBuf message) throws IOException;
    }

    private final Receiver receiver;

    /** The start of a message whose rest has not arrived yet. */
    private final ByteBuf partial = Unpooled.buffer();

    LoadMessageReader(Receiver receiver) {
        this.receiver = receiver;
    }

    void add(ByteBuf bytes) throws IOException {
        if (partial.isReadable()) {
            partial.writeBytes(bytes);
            deliverWholeMessages(partial);
            partial.discardReadBytes();
        } else {
            deliverWholeMessages(bytes);
            partial.clear().writeBytes(bytes);
        }
    }

    private void deliverWholeMessages(ByteBuf in) throws IOException {
        while (in.readableBytes() >= LoadStream.PREFIX_BYTES) {
            // The length follows the byte that says whether the message is compressed.
            long length = in.getUnsignedInt(in.readerIndex() + 1);
            if (length > in.readableBytes() - LoadStream.PREFIX_BYTES) {
                return;
            }
            receiver.onMessage(in.skipBytes(LoadStream.PREFIX_BYTES).readSlice((int) length));
        }
    }
}
