package dev.plinth.server.state.result;

import com.google.protobuf.CodedOutputStream;
import java.io.IOException;
import java.nio.channels.WritableByteChannel;
import org.jspecify.annotations.Nullable;

/**
 * The body of a response whose long parts can skip the encoder's buffer, which saves a copy of
 * them.
 */
public interface DirectBody extends ResponseBody {
    /**
     * Writes exactly {@link #size()} bytes.
     *
     * @param direct where {@code out} writes to, if that is known; flush {@code out} before using
     *     it
     */
    void writeTo(CodedOutputStream out, @Nullable WritableByteChannel direct) throws IOException;

    /** Writes any body, directly if it supports that. */
    static void write(
            ResponseBody body, CodedOutputStream out, @Nullable WritableByteChannel direct)
            throws IOException {
        if (body instanceof DirectBody own) {
            own.writeTo(out, direct);
        } else {
            body.writeTo(out);
        }
    }
}
