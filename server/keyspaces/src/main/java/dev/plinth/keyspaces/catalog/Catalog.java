package dev.plinth.keyspaces.catalog;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The list of all keyspaces at one moment, with the rules that route clients to them and to the
 * main store. Clients are routed by their port, their TLS <em>server name</em>, or the <em>client
 * name</em> in their certificate. Immutable. A member's copy may be out of date, so never destroy
 * anything just because it is missing here.
 */
public final class Catalog {
    /** The name of the main store in commands. No keyspace can have this name. */
    public static final String MAIN = "main";

    /**
     * The maximum number of keyspaces. Deleted keyspaces do not count, nor does the new keyspace of
     * a restore in progress.
     */
    public static final int KEYSPACES_MAX = 1000;

    public static final Catalog EMPTY = new Catalog(List.of(), Address.NONE, Set.of());

    private final List<Keyspace> keyspaces;
    private final Address mainAddress;
    private final Set<Long> leavingMembers;
    private final Address retiredNames;
    private final Map<String, RouteFence> fences;
    private final AccessPolicy policy;
    private final Map<Long, Keyspace> byClusterId = new HashMap<>();
    private final Map<String, Keyspace> byName = new HashMap<>();

    public Catalog(List<Keyspace> keyspaces, Address mainAddress, Set<Long> leavingMembers) {
        this(keyspaces, mainAddress, leavingMembers, Address.NONE);
    }

    public Catalog(
            List<Keyspace> keyspaces,
            Address mainAddress,
            Set<Long> leavingMembers,
            Address retiredNames) {
        this(keyspaces, mainAddress, leavingMembers, retiredNames, Map.of(), AccessPolicy.NONE);
    }

    public Catalog(
            List<Keyspace> keyspaces,
            Address mainAddress,
            Set<Long> leavingMembers,
            Address retiredNames,
            Map<String, RouteFence> fences,
            AccessPolicy policy) {
        this.keyspaces = List.copyOf(keyspaces);
        this.mainAddress = mainAddress;
        this.leavingMembers = Set.copyOf(leavingMembers);
        this.retiredNames = retiredNames;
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
    public Address mainAddress() {
        return mainAddress;
    }

    /**
     * The IDs of the members that are about to be removed from the cluster. The keyspaces remove
     * their replicas on these members first.
     */
    public Set<Long> leavingMembers() {
        return leavingMembers;
    }

    /**
     * The retired names: server names and client names that used to lead to a keyspace, and that no
     * keyspace has now. Only the most recent ones are kept. Their clients must not reach another
     * store instead, unless that store lists the name.
     */
    public Address retiredNames() {
        return retiredNames;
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
        return new Catalog(all, mainAddress, leavingMembers, retiredNames, fences, policy);
    }

    public Catalog withMainAddress(Address names) {
        return new Catalog(keyspaces, names, leavingMembers, retiredNames, fences, policy);
    }

    public Catalog with(AccessPolicy newPolicy) {
        return new Catalog(keyspaces, mainAddress, leavingMembers, retiredNames, fences, newPolicy);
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
                && mainAddress.equals(that.mainAddress)
                && leavingMembers.equals(that.leavingMembers)
                && retiredNames.equals(that.retiredNames)
                && fences.equals(that.fences)
                && policy.equals(that.policy);
    }

    @Override
    public int hashCode() {
        return Objects.hash(keyspaces, mainAddress, leavingMembers, retiredNames, fences, policy);
    }

    @Override
    public String toString() {
        return keyspaces
                + ", main "
                + mainAddress
                + ", leaving "
                + leavingMembers
                + ", retired "
                + retiredNames
                + ", holds "
                + fences
                + ", "
                + policy;
    }
}
