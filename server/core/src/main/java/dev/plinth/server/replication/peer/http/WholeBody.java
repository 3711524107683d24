package dev.plinth.server.replication.peer.http;

import io.netty.buffer.ByteBuf;
import java.io.ByteArrayOutputStream;
import java.io.IOException;

/** Collects the body of an HTTP request in memory, up to a size limit. */
public final class WholeBody implements RequestBody {
    /** Handles the complete body. */
    public interface Action {
        void run(byte[] body) throws IOException;
    }

    private final long bytesMax;
    private final Runnable onTooLarge;
    private final Action action;
    private final ByteArrayOutputStream body = new ByteArrayOutputStream();
    private boolean isTooLarge;

    /**
     * @param bytesMax largest body to accept
     * @param onTooLarge runs instead of the action if the body is larger
     * @param action receives the complete body
     */
    public WholeBody(long bytesMax, Runnable onTooLarge, Action action) {
        this.bytesMax = bytesMax;
        this.onTooLarge = onTooLarge;
        this.action = action;
    }

    @Override
    public void content(ByteBuf part) throws IOException {
        isTooLarge |= body.size() + (long) part.readableBytes() > bytesMax;
        if (!isTooLarge) {
            part.readBytes(body, part.readableBytes());
        }
    }

    @Override
    public void end() throws IOException {
        if (isTooLarge) {
            onTooLarge.run();
        } else {
            action.run(body.toByteArray());
        }
    }
}
