package dev.plinth.server.clients.activity;

import com.google.protobuf.MessageLite;

/** A request in a form whose size is known without decoding it. */
public interface KeptRequest {
    /** The request. This may decode it. */
    MessageLite message();

    int bytes();
}
