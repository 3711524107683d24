package dev.plinth.server.boot.extension;

/**
 * The additional methods that an extension can use in a replica of a keyspace, which is the
 * keyspace's part on one member. {@link RunningMember} has the methods that the main store offers
 * too.
 */
public interface KeyspaceHost {
    /** The name of the keyspace. */
    String name();

    /**
     * Adds a short task to the replica's own timers, which run it only twice a minute while the
     * keyspace is idle. Call this only from {@link MemberExtension#start}.
     */
    void every(long intervalNanos, Runnable task);

    /**
     * Lets the replica continue to serve after it has met a damaged page, until the extension calls
     * {@link RunningMember#startAgain}. Call this only from {@link MemberExtension#start}.
     */
    void leaveRepairToExtension();
}
