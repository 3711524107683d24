package dev.plinth.server.clients.call;

/** Which requests of a method check the health or compact. Any thread. */
public interface VitalRequests {
    /** Longer requests are not vital, so they need not be decoded to tell. */
    int BYTES_MAX = 256;

    /** Whether an encoded request is vital. A malformed one is not. */
    boolean includes(byte[] request);
}
