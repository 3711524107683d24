package dev.plinth.server.clients.activity;

import com.google.protobuf.MessageLite;

/**
 * A request that is kept in its encoded form, for observers and the log of slow calls. Its size is
 * known without decoding it.
 */
public interface LazilyDecodedRequest {
    /** Returns the request, and decodes it if necessary. */
    MessageLite message();

    /** The size of the encoded request. */
    int bytes();
}
