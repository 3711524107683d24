package dev.plinth.server.call;

import io.grpc.Drainable;
import io.grpc.KnownLength;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;

/**
 * A long response to a caller in the same process. It reads from the store while it is being
 * written, on a thread that may block. If the caller reads it as a stream, it gets the whole
 * response at once.
 */
public final class LongReply extends InputStream implements Drainable, KnownLength {
    private static final int BUFFER_BYTES = 16 << 10;

    private final Reply reply;
    private InputStream whole = InputStream.nullInputStream();
    private boolean isTaken;

    /** False after another stream has taken over the reply. */
    private boolean isOwner = true;

    LongReply(Reply reply) {
        this.reply = reply;
    }

    /**
     * Writes the response.
     *
     * @param pace limits the speed; asked before each part
     * @throws IOException also if the receiver has disconnected or was too slow
     */
    public void writeTo(OutputStream target, Pace pace) throws IOException {
        isTaken = true;
        int _ = reply.writeTo(target, BUFFER_BYTES, pace);
    }

    @Override
    public int drainTo(OutputStream target) throws IOException {
        isTaken = true;
        reply.writeTo(target);
        return reply.size();
    }

    /**
     * Returns the same reply for writing it later. This is necessary because gRPC closes this
     * stream right after passing it on.
     */
    public LongReply takeOver() {
        isOwner = false;
        return new LongReply(reply);
    }

    /** Releases the resources of a reply that was not written. */
    @Override
    public void close() {
        if (isOwner) {
            reply.release();
        }
    }

    @Override
    public int available() throws IOException {
        return isTaken ? whole.available() : reply.size();
    }

    private InputStream whole() {
        if (!isTaken) {
            isTaken = true;
            whole = new ByteArrayInputStream(reply.toByteArray());
        }
        return whole;
    }

    @Override
    public int read() throws IOException {
        return whole().read();
    }

    @Override
    public int read(byte[] target, int offset, int length) throws IOException {
        return whole().read(target, offset, length);
    }
}
