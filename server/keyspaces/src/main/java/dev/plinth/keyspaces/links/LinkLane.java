package dev.plinth.keyspaces.links;

/** The two connections of a link, in the order in which they are opened. */
public enum LinkLane {
    /**
     * Carries large appends and proposals, and also small ones of a keyspace that has much data in
     * flight.
     */
    BULK,
    /**
     * Carries all other messages, and the link's own frames. If it is silent for an election
     * timeout, the link is closed.
     */
    SMALL
}
