package dev.plinth.tools.restore;

import static dev.plinth.tools.restore.Site.eventually;
import static dev.plinth.tools.restore.Site.failing;
import static dev.plinth.tools.restore.Site.found;
import static dev.plinth.tools.restore.Site.ok;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.tools.backup.Minio;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** One restore for each member brings back the main store and all keyspaces. */
@Timeout(240)
class WholeRestoreIT {
    private static final String BUMP = "--bump-revision=1000 --mark-compacted";
    private static final String CLUSTER = "as cluster (\\w+)";

    @TempDir private Path folder = Path.of("");

    private static long revision(Site site, String keyspace) {
        return Long.parseLong(
                found("\"revision\":(\\d+)", ok(site.tenant(keyspace, "get name -w json"))));
    }

    @Test
    void threeMembersComeBackWithAllKeyspaces_alsoOneThatIsLate_andASecondTime() throws Exception {
        try (Site site = new Site(folder, 3)) {
            site.hasWalDirs = true;
            site.startAll();
            site.create("blog", "shop");
            ok(site.ctl("put name main"));
            ok(site.tenant("shop", "user add clerk --no-password"));
            String lease = found("lease (\\w+)", ok(site.tenant("shop", "lease grant 3600")));
            site.backUp("blog", "shop", "main");
            site.lose(".lost");

            String first = ok(site.restore(1, BUMP));
            assertThat(first).contains("restored keyspace blog", "(2 of 2)", "and 2 keyspaces");
            assertThat(ok(site.restore(2, BUMP))).contains("as cluster " + found(CLUSTER, first));
            site.start(1);
            site.start(2);
            site.awaitServing();
            assertThat(site.value("shop", "name")).isEqualTo("shop");
            assertThat(revision(site, "shop")).isEqualTo(1002);
            ok(site.tenant("shop", "put price 12"));
            site.backUp("shop", "main");

            String history = found("probably (--history \\S+),", failing(site.restore(3, BUMP)));
            assertThat(site.data(3).resolve("member")).doesNotExist();
            assertThat(ok(site.restore(3, BUMP + " " + history)))
                    .contains("as cluster " + found(CLUSTER, first));
            site.start(3);
            site.awaitServing();
            eventually(() -> site.ctl("keyspace status"));
            assertThat(site.value(3, "shop", "price")).isEqualTo("12");
            assertThat(site.value(3, "blog", "name")).isEqualTo("blog");
            assertThat(site.value(3, "main", "name")).isEqualTo("main");
            assertThat(ok(site.tenant("shop", "user list"))).contains("clerk");
            assertThat(ok(site.tenant("shop", "lease list"))).contains(lease);
            site.backUp("blog", "shop", "main");
            site.lose(".lost-again");

            for (int member = 1; member <= 3; member++) {
                ok(site.restore(member, BUMP));
            }
            site.startAll();
            assertThat(site.value("shop", "price")).isEqualTo("12");
            assertThat(revision(site, "shop")).isEqualTo(2003);
        }
    }

    @Test
    @Tag("gate")
    void allStoresGoBackToOneMoment_alsoOneThatWasIdle() throws Exception {
        try (Site site = new Site(folder, 1)) {
            site.startAll();
            site.create("idle", "shop");
            site.backUp("idle", "shop", "main");
            Instant moment = Instant.now();
            site.create("later");
            ok(site.tenant("shop", "put name changed"));
            site.backUp("later", "shop", "main");
            site.lose(".lost");

            String newest = ok(site.restore(1, ""));
            site.lose(".newest");
            String earlier = ok(site.restore(1, "--to-time " + moment));
            // Members that were restored to different states cannot form a cluster.
            assertThat(found(CLUSTER, earlier)).isNotEqualTo(found(CLUSTER, newest));
            assertThat(earlier).doesNotContain("Warning");
            site.startAll();
            assertThat(site.value("idle", "name")).isEqualTo("idle");
            assertThat(site.value("shop", "name")).isEqualTo("shop");
            assertThat(ok(site.ctl("keyspace list"))).doesNotContain("later");
        }
    }

    @Test
    void encryptedBackupInABucketComesBackWithAllKeyspaces() throws Exception {
        try (Minio minio = new Minio(folder);
                Site site = new Site(folder, 1)) {
            minio.start();
            site.url = minio.url();
            site.keyFile = Files.writeString(folder.resolve("key"), "5a".repeat(32));
            site.startAll();
            site.create("blog", "shop");
            ok(site.ctl("put name main"));
            ok(site.ctl("backup now"));
            site.lose(".lost");

            assertThat(ok(site.util("backup list --sizes --from " + site.url())))
                    .contains("main", "blog", "shop");
            assertThat(failing(site.util("backup get name --from " + shopIn(site.url()))))
                    .contains("is encrypted");
            assertThat(failing(site.restore(1, BUMP))).contains("--key-file");
            assertThat(ok(site.restore(1, BUMP + " --key-file key")))
                    .contains("and 2 keyspaces")
                    .doesNotContain("credentials-file");
            site.startAll();
            for (String store : List.of("main", "blog", "shop")) {
                assertThat(site.value(store, "name")).isEqualTo(store);
            }
            ok(site.ctl("backup now"));
            assertThat(ok(site.util("backup verify --key-file key --from " + site.url())))
                    .contains("2 of 2 keyspaces");
        }
    }

    private static String shopIn(String url) {
        return url.replace("?", "/keyspaces/shop?");
    }

    @Test
    void outageStopsTheRestoreUntilItIsRepeated_andALossIsNamed() throws Exception {
        try (Site site = new Site(folder, 1)) {
            site.hasWalDirs = true;
            site.startAll();
            site.create("blog", "gone", "shop");
            site.backUp("blog", "gone", "shop", "main");
            site.lose(".lost");
            Path backups = folder.resolve("backups/keyspaces");
            Files.move(backups.resolve("gone"), folder.resolve("gone"));
            Files.move(backups.resolve("shop"), folder.resolve("shop"));
            // Reading through a link to itself fails, even for root.
            Files.createSymbolicLink(backups.resolve("shop"), Path.of("shop"));

            assertThat(failing(site.restore(1, "")))
                    .contains("stopped at keyspace shop", "--skip-keyspace shop");
            assertThatThrownBy(() -> site.start(1)).hasMessageContaining("has not finished");
            Path kept =
                    Files.createFile(Site.replica(site.data(1), "blog").resolve("member/witness"));
            assertThat(failing(site.restore(1, "--skip-keyspace shop")))
                    .contains(
                            "skipping keyspace shop", "could not restore these keyspaces: gone\n");
            assertThat(kept).as("a finished keyspace is not read again").exists();

            site.startAll();
            assertThat(site.value("blog", "name")).isEqualTo("blog");
            assertThat(failing(site.ctl("keyspace status"))).contains("restored without it");
            Files.delete(backups.resolve("shop"));
            Files.move(folder.resolve("shop"), backups.resolve("shop"));
            ok(site.ctl("keyspace restore shop --confirm shop --from " + site.url()));
            ok(site.ctl("keyspace delete gone --confirm gone"));
            assertThat(site.value("shop", "name")).isEqualTo("shop");
            eventually(() -> site.ctl("keyspace status"));
        }
    }

    @Test
    void memberRefusesToStartAfterAnOutageAtTheFirstKeyspace() throws Exception {
        try (Site site = new Site(folder, 1)) {
            site.hasWalDirs = true;
            site.startAll();
            site.create("shop");
            site.backUp("shop", "main");
            site.lose(".lost");
            Path backup = folder.resolve("backups/keyspaces/shop");
            Path aside = Files.move(backup, folder.resolve("shop"));
            Files.createSymbolicLink(backup, Path.of("shop"));

            assertThat(failing(site.restore(1, ""))).contains("stopped at keyspace shop");
            assertThatThrownBy(() -> site.start(1)).hasMessageContaining("has not finished");

            Files.delete(backup);
            Files.move(aside, backup);
            ok(site.restore(1, ""));
            site.startAll();
            assertThat(site.value("shop", "name")).isEqualTo("shop");
        }
    }

    @Test
    void keyspaceThatTheMainStoresBackupDoesNotKnowYetIsNamed() throws Exception {
        try (Site site = new Site(folder, 1)) {
            site.start(1, "--backup-interval=1h");
            site.awaitServing();
            site.backUp("main");
            // The interval counts from the first upload, and the first copy may have needed none.
            ok(site.ctl("put name main"));
            site.backUp("main");
            site.create("shop");
            site.backUp("shop");

            // The member runs, because it would upload the rest when it stops.
            assertThat(
                            failing(
                                    site.util(
                                            "backup restore --from "
                                                    + site.url()
                                                    + " --data-dir copy --main-admit-all")))
                    .contains("keyspace shop: it was created after the main store's backup ends");
            ok(site.ctl("keyspace delete shop --confirm shop"));
            ok(
                    site.ctl(
                            "keyspace create shop --port "
                                    + site.port("shop")
                                    + " --from "
                                    + site.url()));
            assertThat(site.value("shop", "name")).isEqualTo("shop");
        }
    }

    @Test
    void oneFileHasAllStores_andASnapshotOfOneSaysWhatItLacks() throws Exception {
        try (Site site = new Site(folder, 1)) {
            site.startAll();
            Path main = folder.resolve("main.db");
            Path all = folder.resolve("all.zip");
            assertThat(ok(site.ctl("snapshot save " + main))).doesNotContain("Warning");
            site.create("blog", "shop");
            ok(site.ctl("put name main"));
            String lack = "without the data of keyspaces blog, shop";
            assertThat(ok(site.ctl("snapshot save " + main))).contains(lack, "--all-stores");
            assertThat(ok(site.util("snapshot status main.db"))).contains(lack);
            assertThat(ok(site.util("snapshot restore main.db --data-dir other"))).contains(lack);
            site.backUp("main");
            assertThat(ok(site.util("backup restore --output out.db --from " + site.url())))
                    .contains(lack);
            assertThat(ok(site.ctl("snapshot save --all-stores " + all)))
                    .contains("saved keyspace shop (2 of 2)");
            assertThat(ok(site.util("snapshot status all.zip")))
                    .containsSubsequence("main, ", "blog, ", "shop, ");
            site.lose(".lost");

            assertThat(ok(site.util("snapshot restore all.zip " + site.identity(1))))
                    .doesNotContain("Warning");
            site.startAll();
            for (String store : List.of("main", "blog", "shop")) {
                assertThat(site.value(store, "name")).isEqualTo(store);
            }
            ok(site.tenant("shop", "put name changed"));
            ok(site.ctl("keyspace restore shop --confirm shop --from " + all));
            assertThat(site.value("shop", "name")).isEqualTo("shop");

            byte[] bytes = Files.readAllBytes(all);
            bytes[
                            new String(bytes, StandardCharsets.ISO_8859_1).indexOf("keyspaces/shop")
                                    + 1000] ^=
                    1;
            Files.write(all, bytes);
            assertThat(failing(site.util("snapshot status all.zip"))).contains("incomplete: shop");
            assertThat(failing(site.util("snapshot restore all.zip --data-dir damaged")))
                    .contains(
                            "restored keyspace blog", "could not restore these keyspaces: shop\n");
        }
    }
}
