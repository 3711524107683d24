package dev.plinth.lab.torture.traffic;

/**
 * A kind of load in a torture round. Each client calls {@link #step} over and over on its own
 * thread, and all clients of a store share one instance.
 */
public interface Traffic extends AutoCloseable {
    /**
     * Makes one or a few calls and waits for the responses.
     *
     * @return whether they were answered
     */
    boolean step(RecordingClient caller) throws InterruptedException;

    /** Whether this traffic asks for more than the members can do, on purpose. */
    default boolean overloads() {
        return false;
    }

    /**
     * Tells a traffic that overloads the members to stop doing so. It is called when the round's
     * time is up. The clients still go on until the last member has recovered.
     */
    default void endOverload() {}

    /**
     * Waits for what the cluster must finish on its own, such as the expiry of leases. It is called
     * once all faults are over and no client makes calls.
     */
    default void settle(RecordingClient caller) throws InterruptedException {}

    /** A bound for the size of the log entries that this traffic causes. */
    default int entryBytesMax() {
        return 64 << 10;
    }

    /**
     * Runs the checks that are specific to this traffic. The watchers have reported all changes by
     * then.
     */
    default void check() throws InterruptedException {}

    @Override
    default void close() {}
}
