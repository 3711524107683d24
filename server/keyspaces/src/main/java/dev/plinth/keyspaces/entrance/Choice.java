package dev.plinth.keyspaces.entrance;

import dev.plinth.keyspaces.catalog.Keyspace;

/** Where the {@link Rules} lead a connection. */
public sealed interface Choice {
    Choice MAIN = new Main();

    /** To the main store. */
    record Main() implements Choice {}

    /** To a keyspace that it may use, in whatever state that is. */
    record To(Keyspace keyspace) implements Choice {}

    /** Nowhere. */
    record Refused(Refusal why) implements Choice {}
}
