package dev.plinth.lab.torture;

/** What the clients of a round do. All clients share one instance. */
interface Traffic extends AutoCloseable {
    /** Prefix of the keys that the client library's recipes write without recording their calls. */
    String UNRECORDED = "recipe/";

    /**
     * Makes one or a few calls and waits for the responses.
     *
     * @return whether they were answered
     */
    boolean step(Caller caller) throws InterruptedException;

    /**
     * Waits for what must finish on its own, once all faults are over and no client makes calls.
     */
    default void settle(Caller caller) throws InterruptedException {}

    /** Checks what only this traffic knows. The change log is complete by then. */
    default void check() throws InterruptedException {}

    /** Stops whatever this traffic started. */
    @Override
    default void close() {}
}
