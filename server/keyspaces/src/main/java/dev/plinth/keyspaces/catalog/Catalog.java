package dev.plinth.keyspaces.catalog;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The list of all keyspaces at one moment, with the main store's names and the access policy.
 * Immutable. A member's copy may be behind, so nothing may be destroyed because it is missing here.
 */
public final class Catalog {
    /** What commands call the cluster's own store. No keyspace can have this name. */
    public static final String MAIN = "main";

    /**
     * The maximum number of keyspaces. Deleted keyspaces do not count, nor does the new keyspace of
     * a restore in progress.
     */
    public static final int KEYSPACES_MAX = 1000;

    public static final Catalog EMPTY = new Catalog(List.of(), Address.NONE, Set.of());

    private final List<Keyspace> keyspaces;
    private final Address main;
    private final Set<Long> leaving;
    private final Address retired;
    private final Map<String, RouteFence> fences;
    private final AccessPolicy policy;
    private final Map<Long, Keyspace> byClusterId = new HashMap<>();
    private final Map<String, Keyspace> byName = new HashMap<>();

    public Catalog(List<Keyspace> keyspaces, Address main, Set<Long> leaving) {
        this(keyspaces, main, leaving, Address.NONE);
    }

    public Catalog(List<Keyspace> keyspaces, Address main, Set<Long> leaving, Address retired) {
        this(keyspaces, main, leaving, retired, Map.of(), AccessPolicy.NONE);
    }

    public Catalog(
            List<Keyspace> keyspaces,
            Address main,
            Set<Long> leaving,
            Address retired,
            Map<String, RouteFence> fences,
            AccessPolicy policy) {
        this.keyspaces = List.copyOf(keyspaces);
        this.main = main;
        this.leaving = Set.copyOf(leaving);
        this.retired = retired;
        this.fences = Map.copyOf(fences);
        this.policy = policy;
        for (Keyspace each : this.keyspaces) {
            byClusterId.put(each.clusterId(), each);
            if (each.state() == Keyspace.State.ACTIVE) {
                byName.put(each.name(), each);
            } else if (each.state() == Keyspace.State.CREATING) {
                byName.putIfAbsent(each.name(), each);
            }
        }
    }

    /**
     * All keyspaces, including the deleted ones. During a restore, two have the same name and
     * address.
     */
    public List<Keyspace> keyspaces() {
        return keyspaces;
    }

    /**
     * The server names and client names that are listed for the main store. They matter once
     * keyspaces have such names.
     */
    public Address main() {
        return main;
    }

    /**
     * The IDs of the members that are about to be removed from the cluster. The keyspaces remove
     * their replicas on these members first.
     */
    public Set<Long> leaving() {
        return leaving;
    }

    /**
     * The retired names: server names and client names that used to lead to a keyspace, and that no
     * keyspace has now. Only the most recent ones are kept. Their clients must not reach another
     * store instead, unless that store lists the name.
     */
    public Address retired() {
        return retired;
    }

    /**
     * The ports and names that have moved to another store, by {@link ClientRoute#key}. Each serves
     * nobody until all members have confirmed its move.
     */
    public Map<String, RouteFence> fences() {
        return fences;
    }

    public AccessPolicy policy() {
        return policy;
    }

    public AccessRules access() {
        return new AccessRules(this);
    }

    /**
     * Returns a copy in which a keyspace is added or replaced, so that a change can be checked
     * before it is made.
     */
    public Catalog with(Keyspace changed) {
        List<Keyspace> all = new ArrayList<>(keyspaces);
        all.removeIf(other -> other.clusterId() == changed.clusterId());
        all.add(changed);
        return new Catalog(all, main, leaving, retired, fences, policy);
    }

    public Catalog withMain(Address names) {
        return new Catalog(keyspaces, names, leaving, retired, fences, policy);
    }

    public Catalog with(AccessPolicy decided) {
        return new Catalog(keyspaces, main, leaving, retired, fences, decided);
    }

    public @Nullable Keyspace byClusterId(long clusterId) {
        return byClusterId.get(clusterId);
    }

    /** The active keyspace of this name, or else the one that is being created. */
    public @Nullable Keyspace byName(String name) {
        return byName.get(name);
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Catalog that
                && keyspaces.equals(that.keyspaces)
                && main.equals(that.main)
                && leaving.equals(that.leaving)
                && retired.equals(that.retired)
                && fences.equals(that.fences)
                && policy.equals(that.policy);
    }

    @Override
    public int hashCode() {
        return Objects.hash(keyspaces, main, leaving, retired, fences, policy);
    }

    @Override
    public String toString() {
        return keyspaces
                + ", main "
                + main
                + ", leaving "
                + leaving
                + ", retired "
                + retired
                + ", holds "
                + fences
                + ", "
                + policy;
    }
}
