package dev.plinth.keyspaces.catalog;

import com.google.protobuf.ByteString;
import dev.plinth.server.state.cluster.MemberIds;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The mutable form of the catalog, which {@link CatalogRules} changes. It is in memory, and each
 * change writes only the rows that it affects. Not thread-safe.
 */
final class CatalogContent {
    /**
     * How many retired names are kept, not counting those that a keyspace's record still lists. A
     * name is retired if it used to lead to a keyspace, and no longer does.
     */
    static final int RETIRED_MAX = 4096;

    // The keys of the rows, or their prefixes. They are stored, and must not change.
    private static final String KEYSPACE = "keyspace/";
    private static final String MAIN = "main";
    private static final String LEAVING = "leaving/";
    private static final String FENCE = "hold/";
    private static final String SERVER_NAME = "retired-server-name/";
    private static final String CLIENT_NAME = "retired-client-name/";

    private final CatalogRows rows;
    private final long homeId; // the main store's cluster ID
    private final LongConsumer onKeyspace;
    private final Map<Long, Keyspace> keyspaces = new TreeMap<>();
    private final Set<Long> leaving = new TreeSet<>();
    private final Map<String, RouteFence> fences = new TreeMap<>();

    /**
     * Maps the row key of each retired name to a number that is higher for names that were retired
     * later.
     */
    private final Map<String, Long> retired = new TreeMap<>();

    private Address main = Address.NONE;
    private AccessPolicy policy = AccessPolicy.NONE;
    private @Nullable Address cachedRetiredNames;
    private @Nullable Catalog cachedCatalog;

    /**
     * @param homeId the main store's cluster ID
     * @param onKeyspace gets the cluster ID of each keyspace that changes
     */
    CatalogContent(CatalogRows rows, long homeId, LongConsumer onKeyspace) {
        this.rows = rows;
        this.homeId = homeId;
        this.onKeyspace = onKeyspace;
    }

    /** Loads a stored row into memory. */
    void read(String key, ByteString value) throws IOException {
        CatalogEncoding.In in = new CatalogEncoding.In(value);
        if (key.startsWith(KEYSPACE)) {
            Keyspace keyspace = CatalogEncoding.decodeKeyspace(value, homeId);
            keyspaces.put(keyspace.clusterId(), keyspace);
        } else if (key.equals(MAIN)) {
            main = in.address();
            policy = in.policy();
        } else if (key.startsWith(LEAVING)) {
            long member = in.number();
            // The row also has the main store's cluster ID. If that differs, the row is from before
            // a restore, and no longer counts.
            if (in.number() == homeId) {
                leaving.add(member);
            }
        } else if (key.startsWith(FENCE)) {
            fences.put(key.substring(FENCE.length()), new RouteFence(in.number(), in.ids()));
        } else if (key.startsWith(SERVER_NAME) || key.startsWith(CLIENT_NAME)) {
            retired.put(key, in.number());
        } else {
            throw new IOException("unknown kind of row");
        }
    }

    /**
     * Returns an immutable copy. It is built only on demand, so that a series of changes costs one
     * copy.
     */
    Catalog catalog() {
        if (cachedRetiredNames == null) {
            cachedRetiredNames =
                    new Address(
                            /* port= */ 0,
                            retiredWithPrefix(SERVER_NAME),
                            retiredWithPrefix(CLIENT_NAME));
        }
        if (cachedCatalog == null) {
            cachedCatalog =
                    new Catalog(
                            new ArrayList<>(keyspaces.values()),
                            main,
                            leaving,
                            cachedRetiredNames,
                            fences,
                            policy);
        }
        return cachedCatalog;
    }

    private List<String> retiredWithPrefix(String prefix) {
        return retired.keySet().stream()
                .filter(key -> key.startsWith(prefix))
                .map(key -> key.substring(prefix.length()))
                .toList();
    }

    boolean isEmpty() {
        return keyspaces.isEmpty()
                && retired.isEmpty()
                && main.equals(Address.NONE)
                && policy.equals(AccessPolicy.NONE);
    }

    Collection<Keyspace> keyspaces() {
        return keyspaces.values();
    }

    @Nullable Keyspace get(long clusterId) {
        return keyspaces.get(clusterId);
    }

    Address main() {
        return main;
    }

    AccessPolicy policy() {
        return policy;
    }

    Set<Long> leaving() {
        return leaving;
    }

    Map<String, RouteFence> fences() {
        return fences;
    }

    /** Stores a route fence, or deletes it if it waits for no member. */
    void setFence(String key, RouteFence fence) {
        if (fence.members().isEmpty()) {
            fences.remove(key);
            write(FENCE + key, null);
        } else {
            fences.put(key, fence);
            write(
                    FENCE + key,
                    new CatalogEncoding.Out().numbers(fence.serial()).ids(fence.members()).bytes());
        }
    }

    boolean isRetired(ClientRoute name) {
        boolean isOfServer = name.kind() == ClientRoute.Kind.SERVER_NAME;
        return retired.containsKey((isOfServer ? SERVER_NAME : CLIENT_NAME) + name.name());
    }

    void put(Keyspace keyspace) {
        keyspaces.put(keyspace.clusterId(), keyspace);
        write(
                KEYSPACE + MemberIds.text(keyspace.clusterId()),
                CatalogEncoding.encode(keyspace, homeId));
        onKeyspace.accept(keyspace.clusterId());
    }

    void remove(long clusterId) {
        keyspaces.remove(clusterId);
        write(KEYSPACE + MemberIds.text(clusterId), null);
        onKeyspace.accept(clusterId);
    }

    void setMain(Address address) {
        main = address;
        writeMain();
    }

    void setPolicy(AccessPolicy decided) {
        if (!decided.equals(policy)) {
            policy = decided;
            writeMain();
        }
    }

    private void writeMain() {
        write(MAIN, new CatalogEncoding.Out().address(main).policy(policy).bytes());
    }

    void setLeaving(long member, boolean isLeaving) {
        if (isLeaving ? leaving.add(member) : leaving.remove(member)) {
            write(
                    LEAVING + MemberIds.text(member),
                    isLeaving ? new CatalogEncoding.Out().numbers(member, homeId).bytes() : null);
        }
    }

    /** Adds these names to {@link Catalog#retired}. */
    void retire(Address names) {
        long number = retired.isEmpty() ? 0 : Collections.max(retired.values()) + 1;
        for (String key : keys(names)) {
            retired.put(key, number);
            write(key, new CatalogEncoding.Out().numbers(number).bytes());
            cachedRetiredNames = null;
        }
    }

    /**
     * Forgets the oldest retired names beyond the limit. A client with a forgotten name is admitted
     * like any unknown client, so only an operator's command calls this. A name stays while a
     * deleted keyspace's record lists it, because its clients would otherwise gain access when that
     * record expires.
     */
    void forgetOldestRetired() {
        if (retired.size() <= RETIRED_MAX) {
            return;
        }
        Map<String, Long> unused = new TreeMap<>(retired);
        keyspaces.values().forEach(each -> keys(each.address()).forEach(unused::remove));
        unused.entrySet().stream()
                .sorted(Map.Entry.comparingByValue())
                .limit(Math.max(0, unused.size() - RETIRED_MAX))
                .forEach(oldest -> forget(oldest.getKey()));
    }

    /** Removes names from the retired ones, because a keyspace has them again. */
    void reuse(Address names) {
        keys(names).forEach(this::forget);
    }

    private void forget(String key) {
        if (retired.remove(key) != null) {
            write(key, null);
            cachedRetiredNames = null;
        }
    }

    private static List<String> keys(Address names) {
        List<String> keys = new ArrayList<>();
        names.serverNames().forEach(name -> keys.add(SERVER_NAME + name));
        names.clientNames().forEach(name -> keys.add(CLIENT_NAME + name));
        return keys;
    }

    private void write(String key, @Nullable ByteString value) {
        cachedCatalog = null;
        if (value == null) {
            rows.delete(key);
        } else {
            rows.put(key, value);
        }
    }
}
