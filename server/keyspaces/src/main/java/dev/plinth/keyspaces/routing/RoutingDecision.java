package dev.plinth.keyspaces.routing;

import dev.plinth.keyspaces.catalog.Keyspace;

/** Where the {@link RoutingRules} lead a connection. */
public sealed interface RoutingDecision {
    RoutingDecision MAIN = new Main();

    /** To the main store. */
    record Main() implements RoutingDecision {}

    /** To a keyspace that it may use, in whatever state that is. */
    record To(Keyspace keyspace) implements RoutingDecision {}

    /** Nowhere. */
    record Refused(Refusal why) implements RoutingDecision {}
}
