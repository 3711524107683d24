package dev.plinth.keyspaces.catalog;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import dev.plinth.keyspaces.catalog.Keyspace.State;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.server.state.cluster.ClusterView;
import java.io.IOException;
import java.lang.foreign.ValueLayout;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Reads and restores the catalog in a main store's database that no member has open, such as a
 * snapshot.
 */
public final class StoredCatalog {
    private StoredCatalog() {}

    /**
     * The whole catalog, which is empty if the database has none.
     *
     * @param root the root bucket of the database
     */
    public static Catalog read(Bucket root) throws IOException {
        return load(root, /* mainClusterId= */ 0).catalog();
    }

    /**
     * Returns the keyspaces that are not deleted, sorted by name. During a restore, two keyspaces
     * share a name, and only the active one is returned.
     */
    public static List<Keyspace> live(Catalog catalog) {
        return catalog.keyspaces().stream()
                .filter(each -> each.equals(catalog.byName(each.name())))
                .sorted(Comparator.comparing(Keyspace::name))
                .toList();
    }

    /**
     * Rewrites the catalog in {@code root} for a restored cluster. The record of each restored
     * keyspace gets its new cluster ID. The other keyspaces become orphans, which have no replicas
     * until an operator restores them.
     *
     * @param mainClusterId the cluster ID of the restored main store
     * @param members the IDs of the restored cluster's members. Each gets a replica of each
     *     restored keyspace, whose replica ID is the member's ID
     * @param newClusterIds the new cluster IDs of the restored keyspaces, by their old ones
     */
    public static void restore(
            Bucket root, long mainClusterId, Set<Long> members, Map<Long, Long> newClusterIds)
            throws IOException {
        CatalogStore store = load(root, mainClusterId);
        store.markAllAsOrphans();
        Catalog before = store.catalog();
        CatalogContent content = store.content();
        for (Keyspace each : before.keyspaces()) {
            Long newClusterId = newClusterIds.get(each.clusterId());
            if (newClusterId != null) {
                content.remove(each.clusterId());
                content.put(each.restoredAs(newClusterId, members));
            } else if (each.state() == State.CREATING) {
                // The restored cluster will never finish creating this keyspace, and its record
                // would block a restore under that name. So make the orphan active, or drop it if
                // an active keyspace has the name.
                if (each.equals(before.byName(each.name()))) {
                    content.put(each.withState(State.ACTIVE, /* newKeepUntilMillis= */ 0));
                } else {
                    content.remove(each.clusterId());
                }
            }
        }
    }

    /** Adds restrictions to the catalog in a database, which need not have one yet. */
    public static void restrict(WriteTransaction change, AccessRestrictions restrictions)
            throws IOException {
        change.createBucketIfMissing(SchemaBucket.CLUSTER.nameBytes());
        // The rows that this writes do not contain the main store's cluster ID.
        restrictions.applyTo(load(change.root(), /* mainClusterId= */ 0).content());
    }

    private static CatalogStore load(Bucket root, long mainClusterId) throws IOException {
        ClusterView noMembers = new ClusterView(new TreeMap<>(), Set.of(), null, null);
        CatalogStore store =
                new CatalogStore(
                        new Rows(root.bucket(SchemaBucket.CLUSTER.nameBytes())),
                        mainClusterId,
                        () -> noMembers,
                        new NoListener());
        store.load();
        return store;
    }

    private record Rows(@Nullable Bucket bucket) implements CatalogRows {
        @Override
        public Map<String, ByteString> all() {
            Map<String, ByteString> rows = new TreeMap<>();
            if (bucket != null) {
                Cursor cursor = bucket.cursor();
                for (boolean has = cursor.first(); has; has = cursor.next()) {
                    String key = new String(cursor.keyBytes(), UTF_8);
                    if (key.startsWith(PREFIX) && !cursor.isBucket()) {
                        rows.put(
                                key.substring(PREFIX.length()),
                                ByteString.copyFrom(cursor.value().toArray(ValueLayout.JAVA_BYTE)));
                    }
                }
            }
            return rows;
        }

        @Override
        public void put(String key, ByteString value) {
            Objects.requireNonNull(bucket).put((PREFIX + key).getBytes(UTF_8), value.toByteArray());
        }

        @Override
        public void delete(String key) {
            Objects.requireNonNull(bucket).delete((PREFIX + key).getBytes(UTF_8));
        }
    }

    private record NoListener() implements CatalogStore.Listener {
        @Override
        public void keyspaceChanged(long clusterId) {}

        @Override
        public void clusterChanged() {}

        @Override
        public void catalogReplaced() {}

        @Override
        public void serialsDiffer(CatalogChange.WantedReply wantedReply) {}
    }
}
