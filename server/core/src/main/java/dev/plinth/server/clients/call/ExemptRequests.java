package dev.plinth.server.clients.call;

/**
 * Recognizes health checks and compactions among the requests of one gRPC method. They are exempt
 * from a store's limit of open calls. Thread-safe.
 */
public interface ExemptRequests {
    /** Longer requests are not exempt, so they can be refused without being decoded. */
    int BYTES_MAX = 256;

    /** Whether an encoded request is exempt. A malformed one is not. */
    boolean includes(byte[] request);
}
