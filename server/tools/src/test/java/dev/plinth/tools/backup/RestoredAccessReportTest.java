package dev.plinth.tools.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RestoredAccessReportTest {
    @TempDir private Path folder = Path.of("");

    private static Keyspace keyspace(String name, int id, String... clients) {
        Address address = new Address(id, List.of(), List.of(clients));
        return new Keyspace(name, id, Keyspace.State.ACTIVE, address, 0, 1, Map.of(), 0);
    }

    private String text(Catalog catalog) throws IOException {
        return String.join(
                "\n",
                RestoredAccessReport.describe(
                        catalog, KeyspaceSource.NONE, folder.resolve("etcd")));
    }

    @Test
    void stateWithoutKeyspacesIsOnlyMentionedIfTheOldDirectoryHasSome() throws IOException {
        Files.createDirectories(folder.resolve("other/keyspaces/blog.1f"));
        Files.createDirectories(folder.resolve("etcd.first/keyspaces/.trash"));
        Files.createFile(folder.resolve("etcd.db"));
        assertThat(text(Catalog.EMPTY)).isEmpty();

        Files.createDirectories(folder.resolve("etcd.old/keyspaces/shop.2e"));
        Files.createDirectories(folder.resolve("etcd.old/keyspaces/shop.2e.aside"));
        assertThat(text(Catalog.EMPTY))
                .contains(
                        "etcd.old has keyspace shop.",
                        "will admit every client, including their tenants");
    }

    @Test
    void openStoresAndListedClientsAreNamed() throws IOException {
        Catalog open = Catalog.EMPTY.with(keyspace("events", 1));
        assertThat(text(open))
                .contains("the main store admits every client", "can reach keyspace events")
                .doesNotContain("etcd");

        Catalog named =
                open.with(keyspace("shop", 2, "till", "api"))
                        .withMainAddress(new Address(0, List.of(), List.of("admin")));
        assertThat(text(named))
                .contains(
                        "the main store admits only client name admin\n",
                        "can reach keyspace events\n",
                        "admit only client names api, till;",
                        "etcd");
    }
}
