package dev.plinth.server.rpc;

import java.io.IOException;
import java.io.OutputStream;
import org.jspecify.annotations.Nullable;

/** A response that encodes itself. */
public interface EncodableMessage {
    int size();

    /** Encodes a short message. Must not block. */
    void writeTo(byte[] target, int offset);

    /** Encodes a long message. May wait until the call is ready for more. */
    void writeTo(OutputStream target) throws IOException;

    /**
     * The end of a long message, if that is encoded already and never changes. It is not copied.
     */
    default byte @Nullable [] sharedEnd() {
        return null;
    }

    /** Releases the message's resources, whether it was written or not. */
    void release();
}
