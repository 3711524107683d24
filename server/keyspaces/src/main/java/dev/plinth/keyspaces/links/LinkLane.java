package dev.plinth.keyspaces.links;

/** The two connections of a link, in the order in which they are opened. */
public enum LinkLane {
    /** Large appends and proposals, and those of a keyspace that has much on its way. */
    BULK,
    /** All other messages, and the link's own frames. Its silence ends the link. */
    SMALL
}
