package dev.plinth.raft;

/**
 * Receives an encoded raft {@link Message} in pieces, so that a transport can write headers and
 * shared payloads with a single gathering write.
 */
public interface GatherSink {
    /** Receives bytes that will be overwritten after the call, so copy them immediately. */
    void copy(byte[] array, int offset, int length);

    /** Receives bytes that never change, so they can be kept and sent without copying. */
    void share(byte[] array, int offset, int length);
}
