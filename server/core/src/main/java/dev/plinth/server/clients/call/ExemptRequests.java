package dev.plinth.server.clients.call;

/**
 * Recognizes the requests of one method that are health checks or compactions. They are served even
 * when a keyspace has reached its limit of open calls. Any thread.
 */
public interface ExemptRequests {
    /** Longer requests are not exempt, so they can be refused without being decoded. */
    int BYTES_MAX = 256;

    /** Whether an encoded request is exempt. A malformed one is not. */
    boolean includes(byte[] request);
}
