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
     * How many retired names are kept, not counting those that a keyspace's record still lists.
     * Clients are routed to a keyspace by a TLS server name, or by the name in their certificate.
     * Such a name is <em>retired</em> if it used to lead to a keyspace, and no longer does.
     */
    static final int RETIRED_MAX = 4096;

    // The keys of the rows, or their prefixes. They are stored, and must not change.
    private static final String KEYSPACE = "keyspace/";
    private static final String MAIN = "main";
    private static final String LEAVING = "leaving/";
    private static final String FENCE = "hold/";
    private static final String RETIRED_SERVER_NAME = "retired-server-name/";
    private static final String RETIRED_CLIENT_NAME = "retired-client-name/";

    private final CatalogRows rows;
    private final long mainClusterId; // the main store's cluster ID
    private final LongConsumer onKeyspaceChanged;
    private final Map<Long, Keyspace> keyspaces = new TreeMap<>();
    private final Set<Long> leavingMembers = new TreeSet<>();
    private final Map<String, RouteFence> fences = new TreeMap<>();

    /**
     * Maps the row key of each retired name to a number that is higher for names that were retired
     * later.
     */
    private final Map<String, Long> retired = new TreeMap<>();

    private Address mainAddress = Address.NONE;
    private AccessPolicy policy = AccessPolicy.NONE;
    private @Nullable Address cachedRetiredNames;
    private @Nullable Catalog cachedCatalog;

    /**
     * @param mainClusterId the main store's cluster ID
     * @param onKeyspaceChanged gets the cluster ID of each keyspace that changes
     */
    CatalogContent(CatalogRows rows, long mainClusterId, LongConsumer onKeyspaceChanged) {
        this.rows = rows;
        this.mainClusterId = mainClusterId;
        this.onKeyspaceChanged = onKeyspaceChanged;
    }

    /** Loads a stored row into memory. */
    void loadRow(String key, ByteString value) throws IOException {
        CatalogEncoding.In in = new CatalogEncoding.In(value);
        if (key.startsWith(KEYSPACE)) {
            Keyspace keyspace = CatalogEncoding.decodeKeyspace(value, mainClusterId);
            keyspaces.put(keyspace.clusterId(), keyspace);
        } else if (key.equals(MAIN)) {
            mainAddress = in.address();
            policy = in.policy();
        } else if (key.startsWith(LEAVING)) {
            long member = in.number();
            // The row also has the main store's cluster ID. If that differs, the row is from before
            // a restore, and no longer counts.
            if (in.number() == mainClusterId) {
                leavingMembers.add(member);
            }
        } else if (key.startsWith(FENCE)) {
            fences.put(key.substring(FENCE.length()), new RouteFence(in.number(), in.ids()));
        } else if (key.startsWith(RETIRED_SERVER_NAME) || key.startsWith(RETIRED_CLIENT_NAME)) {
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
                            retiredWithPrefix(RETIRED_SERVER_NAME),
                            retiredWithPrefix(RETIRED_CLIENT_NAME));
        }
        if (cachedCatalog == null) {
            cachedCatalog =
                    new Catalog(
                            new ArrayList<>(keyspaces.values()),
                            mainAddress,
                            leavingMembers,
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
                && mainAddress.equals(Address.NONE)
                && policy.equals(AccessPolicy.NONE);
    }

    Collection<Keyspace> keyspaces() {
        return keyspaces.values();
    }

    @Nullable Keyspace get(long clusterId) {
        return keyspaces.get(clusterId);
    }

    Address mainAddress() {
        return mainAddress;
    }

    AccessPolicy policy() {
        return policy;
    }

    Set<Long> leavingMembers() {
        return leavingMembers;
    }

    Map<String, RouteFence> fences() {
        return fences;
    }

    /** Stores a route fence, or deletes it if it waits for no member. */
    void setFence(String key, RouteFence fence) {
        if (fence.awaitedMembers().isEmpty()) {
            fences.remove(key);
            write(FENCE + key, null);
        } else {
            fences.put(key, fence);
            write(
                    FENCE + key,
                    new CatalogEncoding.Out()
                            .numbers(fence.serial())
                            .ids(fence.awaitedMembers())
                            .bytes());
        }
    }

    boolean isRetired(ClientRoute name) {
        boolean isOfServer = name.kind() == ClientRoute.Kind.SERVER_NAME;
        return retired.containsKey(
                (isOfServer ? RETIRED_SERVER_NAME : RETIRED_CLIENT_NAME) + name.name());
    }

    void put(Keyspace keyspace) {
        keyspaces.put(keyspace.clusterId(), keyspace);
        write(
                KEYSPACE + MemberIds.text(keyspace.clusterId()),
                CatalogEncoding.encode(keyspace, mainClusterId));
        onKeyspaceChanged.accept(keyspace.clusterId());
    }

    void remove(long clusterId) {
        keyspaces.remove(clusterId);
        write(KEYSPACE + MemberIds.text(clusterId), null);
        onKeyspaceChanged.accept(clusterId);
    }

    void setMainAddress(Address address) {
        mainAddress = address;
        writeMain();
    }

    void setPolicy(AccessPolicy newPolicy) {
        if (!newPolicy.equals(policy)) {
            policy = newPolicy;
            writeMain();
        }
    }

    private void writeMain() {
        write(MAIN, new CatalogEncoding.Out().address(mainAddress).policy(policy).bytes());
    }

    void setLeaving(long member, boolean isLeaving) {
        if (isLeaving ? leavingMembers.add(member) : leavingMembers.remove(member)) {
            write(
                    LEAVING + MemberIds.text(member),
                    isLeaving
                            ? new CatalogEncoding.Out().numbers(member, mainClusterId).bytes()
                            : null);
        }
    }

    /** Adds these names to {@link Catalog#retiredNames}. */
    void retire(Address names) {
        long sequence = retired.isEmpty() ? 0 : Collections.max(retired.values()) + 1;
        for (String key : retiredRowKeys(names)) {
            retired.put(key, sequence);
            write(key, new CatalogEncoding.Out().numbers(sequence).bytes());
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
        keyspaces.values().forEach(each -> retiredRowKeys(each.address()).forEach(unused::remove));
        unused.entrySet().stream()
                .sorted(Map.Entry.comparingByValue())
                .limit(Math.max(0, unused.size() - RETIRED_MAX))
                .forEach(oldest -> forget(oldest.getKey()));
    }

    /** Removes names from the retired ones, because a keyspace has them again. */
    void unretire(Address names) {
        retiredRowKeys(names).forEach(this::forget);
    }

    private void forget(String key) {
        if (retired.remove(key) != null) {
            write(key, null);
            cachedRetiredNames = null;
        }
    }

    private static List<String> retiredRowKeys(Address names) {
        List<String> keys = new ArrayList<>();
        names.serverNames().forEach(name -> keys.add(RETIRED_SERVER_NAME + name));
        names.clientNames().forEach(name -> keys.add(RETIRED_CLIENT_NAME + name));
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
