package dev.plinth.server.rpc;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.zip.Deflater;
import java.util.zip.GZIPOutputStream;

/** A response that is compressed with gzip, for a client that compresses its requests. */
final class GzippedMessage implements EncodableMessage {
    /**
     * Longer messages are sent uncompressed. gRPC puts the compressed size before a message, so
     * compressing a long list of keys would hold all of it in memory.
     */
    static final int BYTES_MAX = 3 << 20;

    private final byte[] bytes;

    /** Compresses a message. The caller still has to release the plain one. */
    GzippedMessage(EncodableMessage plain) throws IOException {
        ByteArrayOutputStream packed = new ByteArrayOutputStream();
        try (OutputStream out = new FastGzip(packed)) {
            plain.writeTo(out);
        }
        bytes = packed.toByteArray();
    }

    /**
     * Uses the fastest level, because it runs on the thread that responds, for which other calls
     * may be waiting.
     */
    private static final class FastGzip extends GZIPOutputStream {
        FastGzip(OutputStream target) throws IOException {
            super(target);
            def.setLevel(Deflater.BEST_SPEED);
        }
    }

    @Override
    public int size() {
        return bytes.length;
    }

    @Override
    public void writeTo(byte[] target, int offset) {
        System.arraycopy(bytes, 0, target, offset, bytes.length);
    }

    @Override
    public void writeTo(OutputStream target) throws IOException {
        target.write(bytes);
    }

    @Override
    public void release() {}
}
