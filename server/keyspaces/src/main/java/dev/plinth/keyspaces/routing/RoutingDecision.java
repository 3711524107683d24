package dev.plinth.keyspaces.routing;

import dev.plinth.keyspaces.catalog.Keyspace;

/** Where the {@link RoutingRules} lead a connection. */
public sealed interface RoutingDecision {
    RoutingDecision MAIN = new Main();

    /** The connection goes to the main store. */
    record Main() implements RoutingDecision {}

    /**
     * The connection goes to a keyspace that admits it. The keyspace may be in any state, even
     * deleted.
     */
    record ToKeyspace(Keyspace keyspace) implements RoutingDecision {}

    /** No store admits the connection. */
    record Refused(Refusal why) implements RoutingDecision {}
}
