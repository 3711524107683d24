package dev.plinth.server.boot.extension;

/** What the replica of a keyspace offers an extension, beside what every member does. */
public interface KeyspaceHost {
    String name();

    /**
     * Adds a short task to the replica's own timers, which run it only twice a minute while the
     * keyspace is idle. Only for {@link MemberExtension#start}.
     */
    void every(long intervalNanos, Runnable task);

    /**
     * Lets the replica continue to serve after it has met a damaged page, until the extension calls
     * {@link RunningMember#startAgain}. Only for {@link MemberExtension#start}.
     */
    void leaveRepairToExtension();
}
