package dev.plinth.server.boot.extension;

/**
 * The operations that only a keyspace's replica (its part on one member) offers to an extension.
 * Those that all stores offer are in {@link RunningMember}.
 */
public interface KeyspaceHost {
    /** The name of the keyspace. */
    String name();

    /**
     * Runs a short task periodically on the replica's timers. While the keyspace is idle, the task
     * runs only twice a minute. Call this only from {@link MemberExtension#start}.
     */
    void every(long intervalNanos, Runnable task);

    /**
     * Lets the replica continue to serve after it has met a damaged page, until the extension calls
     * {@link RunningMember#startAgain}. Call this only from {@link MemberExtension#start}.
     */
    void leaveRepairToExtension();
}
