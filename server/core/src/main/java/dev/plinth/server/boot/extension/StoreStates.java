package dev.plinth.server.boot.extension;

import java.util.Map;
import java.util.TreeMap;

/**
 * The states of the stores that extensions add to a member, which are keyspaces.
 *
 * @param troubles why a store does not serve here, by its name
 * @param areStarting whether a store without such a reason has yet to start
 */
public record StoreStates(Map<String, String> troubles, boolean areStarting) {
    public static final StoreStates NONE = new StoreStates(Map.of(), false);

    public StoreStates and(StoreStates other) {
        Map<String, String> all = new TreeMap<>(troubles);
        all.putAll(other.troubles);
        return new StoreStates(all, areStarting || other.areStarting);
    }
}
