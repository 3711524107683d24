package dev.plinth.tools.keyspace;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.cli.Console;
import dev.plinth.server.harness.ClusterNode;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.tools.diagnostics.Ctl;
import dev.plinth.tools.util.UtilTool;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URLConnection;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A command covers all stores or says which it has left out, and what it then advises works. */
@Timeout(300)
class AllStoresIT {
    private static final String LEFT_OUT = "only the main store, and leaves out 2 keyspaces";

    @TempDir Path dir;
    private String main = "";
    private String shop = "";

    private static Ctl at(String endpoint, String words) {
        return Ctl.run(
                List.of("--endpoints=" + endpoint, "--command-timeout=60s", "--dial-timeout=60s"),
                words.split(" ", -1));
    }

    private Ctl ctl(String words) {
        return at(main, words);
    }

    private Ctl util(String words) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        int code =
                UtilTool.run(
                        new LinuxDisk(),
                        new SystemClock(),
                        dir,
                        Console.of(InputStream.nullInputStream(), out, err),
                        List.of(words.split(" ", -1)));
        return new Ctl(code, out.toString(UTF_8), err.toString(UTF_8));
    }

    private static Ctl ok(Ctl result) {
        assertThat(result.code()).as(result.toString()).isZero();
        return result;
    }

    private static String failed(Ctl result) {
        assertThat(result.code()).as(result.toString()).isOne();
        return result.out() + result.err();
    }

    private static void await(BooleanSupplier condition) {
        while (!condition.getAsBoolean()) {
            assertThat(Thread.currentThread().isInterrupted()).as("out of time").isFalse();
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(500));
        }
    }

    private String url() {
        return "file://" + dir.resolve("backups");
    }

    @Test
    void commandsKnowOfTheKeyspaces() throws IOException {
        try (ClusterNode member = ClusterNode.plinth("a", dir)) {
            member.start(
                    ClusterNode.cluster(List.of(member)),
                    "new",
                    List.of("--backup-url=" + url(), "--backup-interval=1h"));
            member.process().awaitReady();
            main = member.endpoint();
            assertThat(
                            ok(ctl("backup now")).toString()
                                    + ok(ctl("backup status"))
                                    + ok(util("backup verify --from " + url())))
                    .doesNotContain("keyspace");
            int port = LoopbackPorts.free();
            shop = "127.0.0.1:" + port;
            ok(ctl("keyspace create shop --port " + port));
            ok(ctl("keyspace create blog --port " + LoopbackPorts.free()));

            backupCoversAllStores();
            lostBackupOfAnIdleKeyspaceFailsAllChecks();
            otherCommandsSayWhatTheyLeaveOut();
            fullKeyspaceIsUnhealthyAlone();
            keptFilesCanBeFreed();
            member.process().stop();
        }
        filesOfEachStoreCanBeChecked();
    }

    private void backupCoversAllStores() {
        ok(ctl("backup now"));
        ok(at(shop, "put fruit apples"));
        assertThat(ok(ctl("backup now --full")).out()).contains("Backed up 2 of 2 keyspaces.");
        assertThat(ok(util("backup get fruit --from " + url() + "/keyspaces/shop")).out())
                .contains("apples");
        assertThat(ok(ctl("backup status")).out()).contains("2 of 2 are restorable");
        assertThat(ok(ctl("backup status -w json")).out())
                .contains("\"keyspaces\":[{\"name\":\"blog\"");
        assertThat(ok(util("backup verify --from " + url())).err()).contains("2 of 2 keyspaces");
        assertThat(ok(util("backup list --from " + url())).err()).contains(LEFT_OUT);
        assertThat(ok(util("backup list --from " + url() + "/keyspaces/shop")).err()).isEmpty();
    }

    private void lostBackupOfAnIdleKeyspaceFailsAllChecks() throws IOException {
        Path folder = dir.resolve("backups/keyspaces/shop");
        Path away = Files.move(folder, dir.resolve("away"));
        assertThat(failed(util("backup verify --from " + url())))
                .contains("missing or damaged: shop");
        await(() -> ctl("backup status").code() != 0);
        assertThat(failed(ctl("backup status")))
                .contains("1 of 2", "keyspace shop: nothing can be restored");
        await(() -> ctl("doctor").out().contains("fails or is behind: shop"));
        assertThat(failed(ctl("backup now --timeout 2s"))).contains("1 of 2", "keyspace shop");
        ok(ctl("backup now --keyspace main"));

        Files.move(away, folder);
        ok(ctl("backup now"));
        await(() -> ctl("backup status").code() == 0);
        assertThat(ctl("doctor").out()).doesNotContain("fails or is behind");
        ok(util("backup verify --from " + url()));
    }

    private void otherCommandsSayWhatTheyLeaveOut() throws IOException {
        for (String words : List.of("du", "top --count 1 --interval 100ms", "autopilot status")) {
            assertThat(ok(ctl(words)).err()).contains(LEFT_OUT, "--keyspace NAME");
            assertThat(ok(ctl(words + " --keyspace shop")).err()).isEmpty();
        }
        for (String words : List.of("defrag", "endpoint hashkv")) {
            assertThat(ok(ctl(words)).err()).contains(LEFT_OUT, "--endpoints");
            assertThat(ok(at(shop, words)).err()).isEmpty();
        }
        for (String words : List.of("endpoint health", "alarm list", "alarm disarm")) {
            assertThat(ok(ctl(words)).err()).contains(LEFT_OUT);
        }
        assertThat(ok(ctl("doctor --slow-calls")).err()).contains("only the main store");
        assertThat(post("/v3/plinth/doctor")).contains("2 serve calls");
        assertThat(post("/v3/maintenance/status")).contains("dbSize").doesNotContain("\"1000\":");
    }

    private String post(String path) throws IOException {
        URLConnection call =
                URI.create((main.contains("://") ? "" : "http://") + main + path)
                        .toURL()
                        .openConnection();
        call.setDoOutput(true);
        call.getOutputStream().write("{}".getBytes(UTF_8));
        try (InputStream response = call.getInputStream()) {
            return new String(response.readAllBytes(), UTF_8);
        }
    }

    private void fullKeyspaceIsUnhealthyAlone() {
        ok(at(shop, "put large " + "x".repeat(1 << 20)));
        ok(ctl("keyspace update shop --quota 1MB"));
        await(() -> ctl("keyspace status shop").toString().contains("has reached its quota"));
        failed(ctl("keyspace status shop"));
        ok(ctl("endpoint health"));
        ok(ctl("keyspace update shop --quota 100MB"));
        await(() -> ctl("keyspace status shop").code() == 0);
        ok(at(shop, "put fruit pears"));
    }

    private void keptFilesCanBeFreed() {
        ok(ctl("keyspace delete blog --confirm blog"));
        assertThat(ctl("doctor").out()).contains("the files of deleted keyspaces take");
        String id =
                ok(ctl("keyspace list --deleted"))
                        .out()
                        .replaceFirst("(?s).*\nblog +(\\w+) .*", "$1");
        ok(ctl("keyspace delete blog --id " + id + " --keep 0s --confirm blog"));
        await(() -> !ctl("doctor").out().contains("the files of deleted keyspaces"));
        ok(ctl("backup now"));
        assertThat(ok(util("backup verify --from " + url())).err())
                .contains("1 of 1 keyspaces", "such as deleted ones: blog");
    }

    private void filesOfEachStoreCanBeChecked() throws IOException {
        Path replica;
        try (Stream<Path> all = Files.walk(dir, 4)) {
            replica =
                    all.filter(path -> String.valueOf(path.getFileName()).startsWith("shop."))
                            .findAny()
                            .orElseThrow();
        }
        Path data = replica.resolve("../..").normalize();
        for (String words : List.of("verify", "defrag", "migrate --target-version 3.7")) {
            assertThat(ok(util(words + " --data-dir " + data)).err())
                    .contains("leaves out 1 keyspace");
            assertThat(ok(util(words + " --data-dir " + replica)).err()).doesNotContain("Note");
        }
        assertThat(ok(ctl("du --file " + data)).err()).contains("leaves out 1 keyspace");
        assertThat(ok(ctl("du --file " + replica)).err()).isEmpty();
    }
}
