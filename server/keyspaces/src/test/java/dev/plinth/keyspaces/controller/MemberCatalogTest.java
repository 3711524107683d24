package dev.plinth.keyspaces.controller;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.CatalogChange;
import dev.plinth.keyspaces.catalog.CatalogRows;
import dev.plinth.keyspaces.catalog.CatalogStore;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.StoredCatalog;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.server.state.storage.RestoredDatabase;
import dev.plinth.walio.io.LinuxDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MemberCatalogTest {
    private static final ClusterView MEMBERS =
            new ClusterView(
                    new TreeMap<>(
                            Map.of(1L, new ClusterMember(1, "m1", List.of(), List.of(), false))),
                    Set.of(),
                    null,
                    null);

    @TempDir Path folder;

    private Database database() {
        return Database.open(
                new LinuxDisk(),
                folder.resolve("db"),
                Backend.databaseOptions().withInitialMapBytes(1 << 20));
    }

    /** Starts the main store, applies the changes, and stops it. */
    private CatalogStore run(CatalogChange... changes) throws IOException, RefusedException {
        try (Backend backend = Backend.open(database(), BackendOptions.DEFAULT)) {
            CatalogStore store =
                    new CatalogStore(
                            CatalogRows.of(() -> backend),
                            77,
                            () -> MEMBERS,
                            new ControllerEvents());
            MemberCatalog.loadAtStart(store, backend, MEMBERS);
            for (CatalogChange change : changes) {
                backend.beginEntry(backend.consistentIndex() + 1, 1);
                store.apply(store.encode(change));
                backend.endEntry();
            }
            return store;
        }
    }

    @Test
    void restoreOfTheWholeClusterLeavesNoCreationUnfinished() throws Exception {
        run(
                new CatalogChange.Create(
                        "shop", 10, new Address(2479, List.of(), List.of()), 5, 1, 0, 0),
                new CatalogChange.Activate(10, 0),
                new CatalogChange.Create("shop", 11, Address.NONE, 0, 1, 10, 0),
                new CatalogChange.Create("new", 12, Address.NONE, 0, 1, 0, 0));
        try (Database restored = database();
                WriteTransaction change = restored.beginWrite()) {
            assertThat(StoredCatalog.live(StoredCatalog.read(change.root())))
                    .extracting(Keyspace::clusterId)
                    .containsExactly(12L, 10L);
            RestoredDatabase.setMembersAndAppliedEntry(change, MEMBERS, 2);
            StoredCatalog.restore(change.root(), 77, Set.of(1L), Map.of(10L, 20L));
            change.commit();
        }

        CatalogStore later = run();
        assertThat(later.catalog().keyspaces())
                .map(each -> each.clusterId() + " " + each.state() + " " + each.isOrphan())
                .containsExactly("12 ACTIVE true", "20 ACTIVE false");
        assertThat(requireNonNull(later.get(20)).address().port()).isEqualTo(2479);
    }

    @Test
    void restoreWithTheSameIdsLeavesOnlyOrphansThatNeverExpire() throws Exception {
        run(
                new CatalogChange.Create("shop", 10, Address.NONE, 0, 1, 0, 0),
                new CatalogChange.Create("gone", 11, Address.NONE, 0, 1, 0, 0),
                new CatalogChange.Delete(11, 100, false),
                new CatalogChange.Leave(1, true));
        assertThat(run().catalog().keyspaces()).hasSize(2).noneMatch(Keyspace::isOrphan);

        try (Database restored = database()) {
            restored.update(
                    change -> RestoredDatabase.setMembersAndAppliedEntry(change, MEMBERS, 1));
        }
        run(new CatalogChange.Create("new", 12, Address.NONE, 0, 1, 0, 0));
        CatalogStore later = run();
        assertThat(later.catalog().keyspaces())
                .extracting(Keyspace::isOrphan)
                .containsExactly(true, true, false);
        assertThat(requireNonNull(later.get(11)).keepUntilMillis()).isEqualTo(Long.MAX_VALUE);
    }
}
