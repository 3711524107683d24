package dev.plinth.tools.restore;

import static dev.plinth.tools.restore.Site.eventually;
import static dev.plinth.tools.restore.Site.failing;
import static dev.plinth.tools.restore.Site.found;
import static dev.plinth.tools.restore.Site.ok;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.tools.diagnostics.Ctl;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Follows to the end what messages and the manual advise for keyspaces. */
@Timeout(240)
class RemediesIT {
    @TempDir private Path folder = Path.of("");

    private static void copy(Path source, Path target) throws IOException {
        Files.createDirectories(target.getParent());
        try (Stream<Path> files = Files.walk(source)) {
            for (Path file : files.toList()) {
                Files.copy(file, target.resolve(source.relativize(file)));
            }
        }
    }

    /** Runs the command that ends a line of a message. */
    private static String follow(Site site, String message, String placeholder, Object value) {
        String command = found("plinth ctl (keyspace .*" + placeholder + ".*)", message);
        return ok(site.ctl(command.replace(placeholder, value.toString())));
    }

    @Test
    void filesOfACrashedReplicaGiveAllWritesOfTheirLog() throws Exception {
        try (Site site = new Site(folder, 1)) {
            site.startAll();
            site.create("shop");
            Path live = Site.replica(site.data(1), "shop");
            assertThat(
                            failing(
                                    site.ctl(
                                            "keyspace create live --port "
                                                    + site.port("live")
                                                    + " --from "
                                                    + live)))
                    .contains("a running member has");

            // A crash leaves a database that is older than the log.
            Path crashed = folder.resolve("crashed").resolve(live.getFileName());
            Path database = crashed.resolve("member/snap/db");
            copy(live.resolve("member/snap/db"), database);
            String lease = found("lease (\\w+)", ok(site.tenant("shop", "lease grant 3600")));
            ok(site.tenant("shop", "put price 12 --lease " + lease));
            ok(site.tenant("shop", "del name"));
            ok(site.tenant("shop", "user add clerk --no-password"));
            copy(live.resolve("member/wal"), folder.resolve("log"));

            String restore = "keyspace restore shop --confirm shop --from ";
            assertThat(failing(site.ctl(restore + crashed)))
                    .contains("there is no log", "--wal-dir");
            assertThat(ok(site.ctl(restore + database + " --skip-hash-check")))
                    .contains("Warning: without its log");
            assertThat(site.value("shop", "price")).isEmpty();
            ok(site.ctl(restore + crashed + " --wal-dir " + folder.resolve("log")));
            assertThat(site.value("shop", "price")).isEqualTo("12");

            Files.move(folder.resolve("log"), crashed.resolve("member/wal"));
            ok(
                    site.ctl(
                            "keyspace create copy --port "
                                    + site.port("copy")
                                    + " --skip-hash-check --from "
                                    + database));
            assertThat(site.value("copy", "price")).isEqualTo("12");
            assertThat(site.value("copy", "name")).isEmpty();
            assertThat(ok(site.tenant("copy", "user list"))).contains("clerk");
            assertThat(ok(site.tenant("copy", "lease timetolive --keys " + lease)))
                    .contains("price");
            assertThat(
                            ok(
                                    site.util(
                                            "snapshot restore --skip-hash-check --data-dir other "
                                                    + database)))
                    .contains("without its log");
        }
    }

    @Test
    void keyspacesOfARestoredMainStoreComeBackAsTheMessagesSay() throws Exception {
        try (Site site = new Site(folder, 1)) {
            site.hasWalDirs = true;
            site.startAll();
            site.create("blog", "gone", "shop");
            ok(site.ctl("keyspace delete gone --confirm gone"));
            ok(site.ctl("snapshot save " + folder.resolve("main.db")));
            site.create("stray");
            site.lose(".old");
            ok(site.util("snapshot restore main.db " + site.identity(1)));
            for (Path each : List.of(site.data(1), site.walDir(1))) {
                Files.move(Path.of(each + ".old/keyspaces"), each.resolve("keyspaces"));
            }
            site.startAll();
            String log = " --wal-dir " + site.walDir(1);

            Path shop = Site.replica(site.data(1), "shop");
            assertThat(failing(site.ctl("keyspace status shop")))
                    .contains("keyspace restore --from");
            String newest = ok(site.util("recover " + shop + log));
            String restored = follow(site, newest, "NAME", "shop --confirm shop");
            assertThat(restored).doesNotContain("undelete");
            assertThat(site.value("shop", "name")).isEqualTo("shop");

            String refusal = failing(site.ctl("keyspace undelete gone"));
            follow(site, refusal, "SOURCE", found("its folder (\\S+)", refusal) + log);
            assertThat(site.value("gone", "name")).isEqualTo("gone");

            assertThat(ok(site.ctl("keyspace delete blog --confirm blog")))
                    .doesNotContain("undelete");

            Ctl doctor = site.ctl("doctor");
            assertThat(doctor.out().replaceAll("\\s+", " "))
                    .contains("keyspace create NAME --port PORT --from FOLDER");
            ok(
                    site.ctl(
                            "keyspace create stray --port "
                                    + site.port("stray")
                                    + " --from "
                                    + Site.replica(site.data(1), "stray")
                                    + log));
            assertThat(site.value("stray", "name")).isEqualTo("stray");
        }
    }

    @Test
    void restoreOfOneKeyspaceCanBeUndone_andItsRefusalsHaveAWayOut() throws Exception {
        try (Site site = new Site(folder, 1)) {
            site.startAll();
            site.create("shop");
            Path saved = folder.resolve("shop.db");
            ok(site.tenant("shop", "put large " + "x".repeat(1_200_000)));
            ok(site.ctl("keyspace snapshot shop " + saved));
            ok(site.tenant("shop", "put name changed"));

            String restore = "keyspace restore shop --confirm shop --from " + saved;
            ok(site.ctl("keyspace update shop --quota 1MB"));
            follow(site, failing(site.ctl(restore)), "SIZE", "64MiB");
            String restored = ok(site.ctl(restore));
            assertThat(site.value("shop", "name")).isEqualTo("shop");

            assertThat(restored).contains("delete the keyspace and run");
            ok(site.ctl("keyspace delete shop --confirm shop"));
            ok(site.ctl(found("plinth ctl (keyspace undelete .*)", restored)));
            assertThat(site.value("shop", "name")).isEqualTo("changed");

            site.backUp("shop");
            ok(site.ctl("keyspace delete shop --confirm shop --keep 0"));
            ok(site.ctl("keyspace create shop --port " + site.port("shop")));
            site.backUp("shop");
            String create =
                    "keyspace create copy --port "
                            + site.port("copy")
                            + " --from "
                            + site.url()
                            + "/keyspaces/shop";
            String histories = failing(site.ctl(create));
            ok(
                    site.ctl(
                            create
                                    + " --history "
                                    + found(
                                            "(\\S+) of cluster \\w+: revision .* to revision 4 ",
                                            histories)));
            assertThat(site.value("copy", "name")).isEqualTo("changed");

            // A keyspace moves out as a cluster of its own.
            site.lose(".old");
            ok(site.util("snapshot restore shop.db " + site.identity(1)));
            site.startAll();
            assertThat(site.value("main", "name")).isEqualTo("shop");
        }
    }

    @Test
    void keyspacesFollowAForcedStartThatHasFailedHalfway() throws Exception {
        try (Site site = new Site(folder, 2)) {
            site.startAll();
            site.create("shop");
            eventually(() -> site.ctl("keyspace status"));
            site.stopAll();

            // This start fails after the main store has removed the other member.
            Path obstacle = Site.replica(site.data(1), "shop").resolve("member/force-new-cluster");
            Files.createDirectory(obstacle);
            assertThatThrownBy(() -> site.start(1, "--force-new-cluster"))
                    .hasMessageContaining("cannot force new clusters for the keyspaces");
            Files.delete(obstacle);
            site.start(1);
            site.awaitServing();

            eventually(() -> site.tenant("shop", "put price 12"));
        }
    }

    @Test
    void recoverSaysThatTheBackupIsNewerThanAMemberThatWasDown() throws Exception {
        try (Site site = new Site(folder, 3)) {
            site.startAll();
            site.create("shop");
            eventually(() -> site.ctl("keyspace status"));
            site.stop(3);
            eventually(() -> site.ctl("put name main"));
            eventually(() -> site.tenant("shop", "put price 12"));
            site.backUp("shop", "main");
            site.stopAll();

            String compare = " --backup-url " + site.url();
            assertThat(ok(site.util("recover m3"))).contains("A backup may have writes");
            assertThat(ok(site.util("recover m3" + compare)))
                    .contains(
                            "backup of the main store is newer",
                            "backup of keyspace shop is newer",
                            "up to revision 3 ");
            assertThat(ok(site.util("recover " + Site.replica(site.data(3), "shop") + compare)))
                    .contains("backup of keyspace shop is newer");
            assertThat(ok(site.util("recover m1 m2 m3" + compare)))
                    .contains("has nothing newer")
                    .doesNotContain("is newer");
        }
    }

    @Test
    void recoverTakesEachKeyspaceFromItsNewestReplica() throws Exception {
        try (Site site = new Site(folder, 3)) {
            site.startAll();
            site.create("blog", "gone", "shop");
            eventually(() -> site.ctl("keyspace status"));
            ok(site.ctl("keyspace delete gone --confirm gone"));
            site.stop(1);
            eventually(() -> site.tenant("shop", "put price 12"));
            site.stop(2);
            site.stop(3);
            // The only intact main store is on the member that has missed the write.
            Files.write(site.data(2).resolve("member/snap/db"), new byte[1 << 16]);

            String advice = ok(site.util("recover m1 m2"));
            assertThat(advice)
                    .containsPattern("shop . +m2")
                    .contains("--data-dir m1 --force-new-cluster");
            String collect = found("plinth util (recover .*)", advice);
            assertThat(ok(site.util(collect))).contains("Took keyspace shop from m2");
            assertThat(ok(site.util(collect))).doesNotContain("Took");
            site.start(1, "--force-new-cluster");
            site.awaitServing();
            site.stop(1);
            site.start(1);
            site.awaitServing();
            assertThat(site.value("shop", "price")).isEqualTo("12");
            assertThat(site.value("blog", "name")).isEqualTo("blog");

            Files.move(site.data(2), folder.resolve("m2.old"));
            String added =
                    eventually(() ->
                            site.ctl("member add m2 --learner --peer-urls " + site.peerUrl(2)));
            site.start(
                    2,
                    "--initial-cluster-state=existing",
                    "--initial-cluster=m1=" + site.peerUrl(1) + ",m2=" + site.peerUrl(2));
            eventually(() -> site.ctl("member promote " + found("Member +(\\w+) added", added)));
            eventually(() -> site.ctl("keyspace status"));
            assertThat(site.value(2, "shop", "price")).isEqualTo("12");

            assertThat(failing(site.ctl("keyspace undelete gone")))
                    .contains("create --from FOLDER");
            ok(
                    site.ctl(
                            "keyspace create gone --port "
                                    + site.port("gone")
                                    + " --from "
                                    + Site.replica(folder.resolve("m2.old"), "gone")));
            assertThat(site.value("gone", "name")).isEqualTo("gone");
        }
    }
}
