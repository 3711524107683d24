package dev.plinth.keyspaces.links;

/**
 * The two connections of a <em>link</em>, which carries the raft messages of all keyspaces between
 * two members. They are opened in this order.
 */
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
