package dev.plinth.server.rpc;

import dev.plinth.server.http2.ServerStream;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.WritableByteChannel;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Writes the messages of a response into its stream, each with gRPC's prefix. Any thread may use
 * it.
 */
final class MessageWriter {
    /** Shorter messages are encoded into the stream's arrays, others into pooled buffers. */
    static final int LONG_BYTES_MIN = 4096;

    private static final ServerStream.Encoder<EncodableMessage> SHORT_ENCODER = new ShortEncoder();

    private MessageWriter() {}

    static void writeShort(EncodableMessage message, ServerStream stream) {
        stream.write(message, IncomingCall.PREFIX_BYTES + message.size(), SHORT_ENCODER);
    }

    /** Returns a new array with a short message and its prefix. */
    static byte[] encode(EncodableMessage message) {
        byte[] bytes = new byte[IncomingCall.PREFIX_BYTES + message.size()];
        SHORT_ENCODER.encode(message, bytes, 0, bytes.length);
        return bytes;
    }

    private static final class ShortEncoder implements ServerStream.Encoder<EncodableMessage> {
        @Override
        public void encode(EncodableMessage message, byte[] target, int offset, int length) {
            writePrefix(message, length - IncomingCall.PREFIX_BYTES, target, offset);
            message.writeTo(target, offset + IncomingCall.PREFIX_BYTES);
        }
    }

    /**
     * Writes gRPC's prefix: one byte that says whether the message is compressed, and four with its
     * size.
     */
    private static void writePrefix(EncodableMessage message, int size, byte[] target, int offset) {
        target[offset] = (byte) (message instanceof GzippedMessage ? 1 : 0);
        target[offset + 1] = (byte) (size >>> 24);
        target[offset + 2] = (byte) (size >>> 16);
        target[offset + 3] = (byte) (size >>> 8);
        target[offset + 4] = (byte) size;
    }

    /**
     * Writes a long message in chunks. Each full chunk is sent at once, so the message's {@code
     * writeTo} may wait for the client between chunks.
     */
    static void writeLong(EncodableMessage message, ServerStream stream) throws IOException {
        byte[] prefix = new byte[IncomingCall.PREFIX_BYTES];
        writePrefix(message, message.size(), prefix, 0);
        long bytes = (long) prefix.length + message.size();
        try (ChunkOutputStream out = new ChunkOutputStream(stream, bytes, message.sharedTail())) {
            out.write(prefix);
            message.writeTo(out);
            if (out.remainingBytes > 0) {
                throw new IOException("a message is shorter than it has declared");
            }
        }
    }

    /**
     * Splits a long message into the chunks of a stream. It is also a channel, so that key-value
     * pairs can be copied from the store's memory without a detour through an array.
     */
    private static final class ChunkOutputStream extends OutputStream
            implements WritableByteChannel {
        private final ServerStream stream;

        /**
         * The immutable array with the message's last bytes, which is sent without a copy; null if
         * there is none.
         */
        private final byte @Nullable [] sharedTail;

        /** How many bytes of the prefix and the message have not been written yet. */
        private long remainingBytes;

        private @Nullable ByteBuf currentChunk;

        ChunkOutputStream(ServerStream stream, long bytes, byte @Nullable [] sharedTail) {
            this.stream = stream;
            this.sharedTail = sharedTail;
            this.remainingBytes = bytes;
        }

        @Override
        public void write(int value) throws IOException {
            write(new byte[] {(byte) value}, 0, 1);
        }

        @Override
        @SuppressWarnings("ReferenceEquality") // only that very array never changes
        public void write(byte[] bytes, int offset, int length) throws IOException {
            requireRoom(length);
            if (sharedTail != null) {
                // The shared array is queued as it is. The bytes before it are few, so they are
                // copied to the heap and not to a pooled buffer.
                boolean isSharedTail = bytes == sharedTail && offset + length == bytes.length;
                stream.writeShared(
                        isSharedTail ? bytes : Arrays.copyOfRange(bytes, offset, offset + length),
                        isSharedTail ? offset : 0);
                remainingBytes -= length;
                return;
            }
            for (int at = offset, end = offset + length; at < end; ) {
                ByteBuf chunk = currentOrNewChunk();
                int part = Math.min(end - at, chunk.writableBytes());
                countAndWriteIfFull(chunk.writeBytes(bytes, at, part), part);
                at += part;
            }
        }

        @Override
        public int write(ByteBuffer bytes) throws IOException {
            int length = bytes.remaining();
            requireRoom(length);
            for (int end = bytes.limit(); bytes.position() < end; ) {
                ByteBuf chunk = currentOrNewChunk();
                int part = Math.min(end - bytes.position(), chunk.writableBytes());
                countAndWriteIfFull(chunk.writeBytes(bytes.limit(bytes.position() + part)), part);
            }
            return length;
        }

        private void requireRoom(int bytes) throws IOException {
            if (bytes > remainingBytes) {
                throw new IOException("a message is longer than it has declared");
            }
        }

        private ByteBuf currentOrNewChunk() {
            ByteBuf chunk = currentChunk;
            if (chunk == null) {
                chunk = stream.newChunk(remainingBytes);
                currentChunk = chunk;
            }
            return chunk;
        }

        private void countAndWriteIfFull(ByteBuf chunk, int bytes) {
            remainingBytes -= bytes;
            if (!chunk.isWritable()) {
                currentChunk = null;
                stream.writeChunk(chunk);
                // The last chunk is not flushed here, because the call decides when to send it.
                if (remainingBytes > 0) {
                    stream.flush();
                }
            }
        }

        @Override
        public boolean isOpen() {
            return true;
        }

        @Override
        public void close() {
            if (currentChunk != null) {
                currentChunk.release();
                currentChunk = null;
            }
        }
    }
}
