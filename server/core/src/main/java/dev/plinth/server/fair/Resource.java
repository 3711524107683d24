package dev.plinth.server.fair;

/** The resources that calls compete for. Each has its own concurrency limit and its own queue. */
public enum Resource {
    /** The raft logs of all stores, and the threads that apply their entries. */
    WRITES,
    /** The threads that read ranges. */
    READS,
    /** The threads that send the events of watch streams. */
    DELIVERIES,
    /** The event loops, which do short work themselves. */
    SOCKETS,
    /** The threads that hash passwords. */
    PASSWORDS,
    /** The threads that work through whole databases, for example to hash them. */
    COMPUTATIONS
}
