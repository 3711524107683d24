package dev.plinth.server.rpc;

import java.io.IOException;
import java.io.OutputStream;

/** A response that encodes itself. A call sends it without the method's marshaller. */
public interface EncodableMessage {
    /** The encoded size in bytes. */
    int size();

    /** Encodes a short message. Must not block. */
    void writeTo(byte[] target, int offset);

    /** Encodes a long message. May wait until the call is ready for more. */
    void writeTo(OutputStream target) throws IOException;

    /** Releases the message's resources, whether it was written or not. */
    void release();
}
