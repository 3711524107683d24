package dev.plinth.keyspaces.catalog;

import java.util.List;
import java.util.Set;

/**
 * All keyspaces at one moment. A member's copy may be behind, so nothing may be destroyed because
 * it is missing here.
 *
 * @param main the names that still lead to the main store, once keyspaces are chosen by names
 * @param leaving members that are about to be removed, and that all keyspaces remove first
 */
public record Catalog(List<Keyspace> keyspaces, Address main, Set<Long> leaving) {
    /** What commands call the cluster's own store. No keyspace can have this name. */
    public static final String MAIN = "main";

    public static final Catalog EMPTY = new Catalog(List.of(), Address.NONE, Set.of());

    public Catalog {
        keyspaces = List.copyOf(keyspaces);
        leaving = Set.copyOf(leaving);
    }
}
