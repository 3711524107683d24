package dev.plinth.server.clients.call;

/**
 * Which requests of a method check the health or compact, and so are exempt from limits. Any
 * thread.
 */
public interface ExemptRequests {
    /** Longer requests are not exempt, so they need not be decoded to tell. */
    int BYTES_MAX = 256;

    /** Whether an encoded request is exempt. A malformed one is not. */
    boolean includes(byte[] request);
}
