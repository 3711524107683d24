package dev.plinth.server.fair;

/** What calls compete for. Each has its own concurrency limit and its own queue. */
public enum Resource {
    /** The logs, and the threads that apply them. */
    WRITES,
    /** The threads that read ranges. */
    READS,
    /** The threads that send the events of watch streams. */
    DELIVERIES,
    /** The event loops, which do short work themselves. */
    SOCKETS,
    /** The threads that hash passwords. */
    PASSWORDS,
    /** The threads that go through whole databases. */
    COMPUTATIONS
}
