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
     * @param direct the channel to which {@code out} writes; null if that is unknown. An
     *     implementation must flush {@code out} before it writes to the channel
     */
    void writeTo(CodedOutputStream out, @Nullable WritableByteChannel direct) throws IOException;

    /** Writes any body, directly if it supports that. */
    static void write(
            ResponseBody body, CodedOutputStream out, @Nullable WritableByteChannel direct)
            throws IOException {
        if (body instanceof DirectBody directBody) {
            directBody.writeTo(out, direct);
        } else {
            body.writeTo(out);
        }
    }
}
