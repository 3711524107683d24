package dev.plinth.server.backup;

import static dev.plinth.server.backup.BackupSite.HOUR;
import static dev.plinth.server.backup.BackupSite.MINUTE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.plinth.cli.Console;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.CatalogRows;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.server.backup.archive.Archive;
import dev.plinth.server.backup.archive.FileTarget;
import dev.plinth.server.backup.archive.Moment;
import dev.plinth.server.backup.archive.SegmentLabel;
import dev.plinth.server.backup.archive.Target;
import dev.plinth.server.backup.restore.RestoreGoal;
import dev.plinth.tools.backup.BackupKeyspaces;
import dev.plinth.tools.backup.KeyspaceSource.MissingDataException;
import dev.plinth.tools.util.UtilTool;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.SystemClock;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a restore of all stores finds in the folders of the keyspaces, and what it says of them. */
@Tag("slow")
class RestoredKeyspacesTest {
    private static final String LOST = ": it was created after the main store's backup ends";
    private static final String EXCLUDED = "so it leaves them out: ";

    @TempDir private Path folder = Path.of("");

    private BackupSite site;
    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final Console console = Console.of(InputStream.nullInputStream(), out, out);

    @BeforeEach
    void open() throws IOException {
        site = new BackupSite(folder);
    }

    @AfterEach
    void close() throws IOException {
        site.close();
    }

    private Path backups() {
        return folder.resolve("backups");
    }

    private BackupSite.Cluster run(long id, String value) {
        BackupSite.Cluster cluster = site.new Cluster();
        cluster.id = Long.toHexString(id);
        BackupSite.Member leader = cluster.startLeader();
        cluster.put("k", value);
        leader.work();
        return cluster;
    }

    /** Moves the objects that were stored so far into a folder of the backup. */
    private void moveTo(String place) throws IOException {
        for (Map.Entry<String, byte[]> each : site.target.objects.entrySet()) {
            Path file = backups().resolve(place).resolve(each.getKey());
            Files.createDirectories(file.resolveSibling(""));
            Files.write(file, each.getValue());
        }
        site.target.objects.clear();
    }

    /** Stores a history of the main store, and returns its name. */
    private String mainStore(long id) throws IOException {
        site.millis += MINUTE;
        run(id, "main");
        String history = site.histories().getLast();
        moveTo("");
        return history;
    }

    private void keyspace(String name, long id) throws IOException {
        site.millis += MINUTE;
        run(id, name);
        moveTo("keyspaces/" + name);
    }

    /** All output of {@code util backup}. */
    private String util(int code, String words) {
        out.reset();
        List<String> all = List.of(("backup " + words + " --from=file://" + backups()).split(" "));
        int found = UtilTool.run(new LinuxDisk(), new SystemClock(), folder, console, all);
        assertThat(found).as(this::output).isEqualTo(code);
        return output();
    }

    private String output() {
        return out.toString(UTF_8);
    }

    private BackupKeyspaces source(long endMillis, UnaryOperator<Target> targets) {
        return new BackupKeyspaces(
                new LinuxDisk(),
                site,
                console,
                new FileTarget(backups(), FileTarget.Reserve.NONE),
                each -> new Archive(targets.apply(each), site.libraries, site.keys),
                RestoreGoal.NEWEST,
                new Moment(1, 0, 1, endMillis),
                Long.MAX_VALUE,
                "URL");
    }

    private BackupKeyspaces source(long endMillis) {
        return source(endMillis, UnaryOperator.identity());
    }

    private static Keyspace listed(String name, long id, Keyspace.State state) {
        return new Keyspace(name, id, state, Address.NONE, 0, 1, Map.of(), 0);
    }

    private static Keyspace shop() {
        return listed("shop", 0xa, Keyspace.State.ACTIVE);
    }

    private String restoredId(String words) {
        Matcher id = Pattern.compile("as cluster (\\w+)").matcher(util(0, "restore " + words));
        assertThat(id.find()).as(this::output).isTrue();
        return id.group(1);
    }

    @Test
    void clusterIdFollowsFromTheStateAndTheBump_alsoWithoutKeyspaces() throws IOException {
        BackupSite.Cluster main = run(1, "first");
        main.put("k", "second");
        main.members.getFirst().work();
        moveTo("");

        String id = restoredId("--data-dir=a");
        assertThat(restoredId("--data-dir=b --to-revision=3")).isEqualTo(id);
        assertThat(
                        List.of(
                                id,
                                // What etcd computes from the default flags.
                                "cdf818194e3a8c32",
                                restoredId("--data-dir=c --to-revision=2"),
                                restoredId("--data-dir=d --bump-revision=9 --mark-compacted")))
                .doesNotHaveDuplicates();
    }

    /** Stores a main store that is closed to all but "a" after revision 3, and a keyspace. */
    private void mainStoreThatIsClosedLater() throws IOException {
        BackupSite.Cluster main = run(1, "open");
        main.put("k", "closed");
        // Format 1, no port, no server name, client name "a", only listed, older ones refused.
        byte[] row = {1, 0, 0, 1, 1, 'a', 1, 1};
        main.commit(member ->
                member.backend.put(
                        SchemaBucket.CLUSTER, BackupSite.bytes(CatalogRows.PREFIX + "main"), row));
        main.members.getFirst().work();
        moveTo("");
        keyspace("shop", 0xa);
    }

    @Test
    void earlierStateKeepsTheLaterListOfTheMainStore() throws IOException {
        mainStoreThatIsClosedLater();

        assertThat(util(0, "restore --data-dir=a --to-revision=2"))
                .contains("admits only client name a\n", "leaves out 1 later revisions")
                .doesNotContain("will admit every");
        assertThat(util(0, "restore --output=a.db --to-revision=2"))
                .contains("the restore has closed it")
                .doesNotContain("will admit every");
    }

    @Test
    void earlierStateNeedsADecisionIfTheLaterListCannotBeRead() throws IOException {
        BackupSite.Cluster main = run(1, "open");
        main.put("k", "later");
        main.members.getFirst().work();
        main.put("k", "last");
        main.members.getFirst().work();
        site.target.objects.put(site.target.names("/changes/").getLast(), new byte[40]);
        moveTo("");
        util(0, "restore --data-dir=a --to-revision=2");
        keyspace("shop", 0xa);

        assertThat(util(1, "restore --data-dir=b --to-revision=2")).contains("--main-admit-all");
        util(0, "restore --data-dir=b --to-revision=2 --main-client-name=a");
    }

    @Test
    void lateMemberGetsTheIdOfTheOthers_butAnotherRestoreNeedsALargerBump() throws IOException {
        mainStoreThatIsClosedLater();
        String state = "--to-revision=2 --mark-compacted --history=" + mainHistory();
        String two = " --initial-cluster=default=http://localhost:2380,b=http://b:2380";
        String id = restoredId("--data-dir=a --bump-revision=3 " + state + two);
        site.millis += MINUTE;
        BackupSite.Cluster restored = run(Long.parseUnsignedLong(id, 16), "restored");
        for (int i = 0; i < 5; i++) {
            restored.put("k", "restored");
        }
        restored.members.getFirst().work();
        moveTo("");

        assertThat(restoredId("--data-dir=b --bump-revision=3 " + state + two)).isEqualTo(id);
        assertThat(util(1, "restore --data-dir=c --bump-revision=3 " + state))
                .contains("clients have already seen 7", "--bump-revision 9");
        assertThat(folder.resolve("c").toFile().list()).containsExactly("restore.unfinished");
        util(0, "restore --data-dir=c --bump-revision=9 " + state);
    }

    private String mainHistory() throws IOException {
        Target target = new FileTarget(backups(), FileTarget.Reserve.NONE);
        return new Archive(target, site.libraries, null).segments().getFirst();
    }

    @Test
    void rivalHistoriesOfAKeyspaceNeedAChoice() throws Exception {
        BackupSite.Cluster shop = run(0xa, "common");
        String first = site.histories().getLast();
        site.millis += MINUTE;
        run(0xa, "rival");
        shop.put("k", "own");
        shop.members.getFirst().workFor(2 * MINUTE);
        moveTo("keyspaces/shop");
        BackupKeyspaces source = source(site.millis);

        assertThatThrownBy(() -> source.find(shop()))
                .matches(e -> e instanceof MissingDataException it && it.needsOtherFlags());
        assertThat(
                        source.withHistories("", Map.of("shop", first))
                                .find(shop())
                                .writeTo(folder.resolve("a"))
                                .revision())
                .isEqualTo(3);

        String main = mainStore(1);
        assertThat(util(0, "restore --data-dir=b --history=" + main + " --history=" + first))
                .contains("of history " + main);
        assertThat(util(1, "restore --data-dir=c --history=none")).contains("no history none");
    }

    @Test
    void chosenHistoryNamesTheKeyspacesThatItLacks() throws IOException {
        keyspace("deleted", 0xd);
        String first = mainStore(1);
        keyspace("shop", 0xa);
        assertThat(util(1, "restore --data-dir=a --history=" + first))
                .contains("keyspace shop", "--main-client-name", "--main-admit-all");
        assertThat(folder.resolve("a").toFile().list()).containsExactly("restore.unfinished");
        assertThat(util(1, "restore --data-dir=a --main-admit-all --history=" + first))
                .contains("keyspace shop" + LOST, "keyspace create NAME --from file:")
                .contains("could not restore these keyspaces: shop\n")
                .doesNotContain("keyspace restore NAME");

        mainStore(2);
        keyspace("blog", 0xb);
        assertThat(util(1, "restore --data-dir=b --main-client-name=a --history=" + first))
                .contains("could not restore these keyspaces: shop\n", EXCLUDED + "blog.");
    }

    @Test
    void earlierStateSaysWhatItLeavesOut_andWhoGainsTheMainStore() throws IOException {
        BackupSite.Cluster main = run(1, "main");
        Instant moment = Instant.ofEpochMilli(site.millis);
        main.members.getFirst().workFor(3 * MINUTE);
        moveTo("");
        keyspace("shop", 0xa);
        String opened = "although the backup has keyspace shop. The main store will admit every";

        assertThat(util(0, "restore --data-dir=a --to-time=" + moment))
                .contains(EXCLUDED + "shop.", opened);
        assertThat(util(0, "restore --output=a.db --to-time=" + moment)).contains(opened);
    }

    @Test
    void keyspaceIsNamedIfItWasUndeleted_orIfItsLeadersClockWasBehind() throws IOException {
        BackupSite.Cluster back = run(0xb, "1");
        long end = site.millis + HOUR;
        site.millis += 2 * HOUR;
        back.put("k", "2");
        back.members.getFirst().work();
        moveTo("keyspaces/back");
        // Both begin and end 3 s before the main store's backup does.
        for (Map.Entry<String, Integer> each : Map.of("brief", 0xc, "new", 0xd).entrySet()) {
            site.millis = end - 3000;
            run(each.getValue(), "1");
            moveTo("keyspaces/" + each.getKey());
        }
        Catalog restored =
                Catalog.EMPTY
                        .with(listed("back", 0xb, Keyspace.State.DELETED))
                        .with(listed("brief", 0xc, Keyspace.State.DELETED));

        assertThat(source(end).newerKeyspaces(restored).lost()).containsExactly("back", "new");
    }

    @Test
    void folderThatCannotBeReadIsNamed_butEmptyRemainsAreNot() throws IOException {
        Files.createDirectories(backups().resolve("keyspaces/empty/unfinished"));
        // Reading through a link to itself fails, even for root.
        Files.createSymbolicLink(backups().resolve("keyspaces/shop"), Path.of("shop"));

        assertThat(source(site.millis).newerKeyspaces(Catalog.EMPTY).lost()).isEmpty();
        assertThat(output()).contains("cannot tell whether keyspace shop").doesNotContain("empty");
    }

    @Test
    void laterKeyspaceOfTheSameNameIsMentioned() throws Exception {
        run(0xa, "old");
        long end = site.millis;
        site.millis += MINUTE;
        run(0xb, "new");
        String later = site.histories().getLast();
        moveTo("keyspaces/shop");

        var _ = source(end).find(shop());
        assertThat(output()).contains("created again after", "--history " + later);
    }

    @Test
    void damagedLabelDoesNotPassForTheEndOfTheBackup() throws IOException {
        BackupSite.Cluster shop = run(0xa, "1");
        site.millis += MINUTE;
        BackupSite.Member restarted = shop.restart(shop.members.getFirst());
        restarted.work();
        shop.put("k", "2");
        restarted.work();
        List<String> segments = site.archive().segments();
        assertThat(segments).hasSize(2);
        site.target.objects.put(SegmentLabel.objectName(segments.getLast()), new byte[1]);
        moveTo("keyspaces/shop");

        assertThatThrownBy(() -> source(site.millis).find(shop()))
                .isInstanceOf(MissingDataException.class)
                .hasMessageContaining("/label is missing or damaged");
    }

    @Test
    void keyspaceNeedsItsOwnKeyInTheFile() throws Exception {
        String old = "1".repeat(64);
        String current = "2".repeat(64);
        site.useKeys(old);
        keyspace("shop", 0xa);

        site.useKeys(current);
        assertThatThrownBy(() -> source(site.millis).find(shop()).writeTo(folder.resolve("a")))
                .isInstanceOf(MissingDataException.class)
                .hasMessageContaining("is encrypted with the key")
                .matches(e -> ((MissingDataException) e).needsOtherFlags());
        site.useKeys(current + "\n" + old);
        assertThat(source(site.millis).find(shop()).writeTo(folder.resolve("b")).revision())
                .isEqualTo(2);
    }

    @Test
    void lackOfMemoryIsNotTakenForDamage() throws IOException {
        keyspace("shop", 0xa);
        BackupKeyspaces source = source(site.millis, RestoredKeyspacesTest::withoutMemory);

        assertThatThrownBy(() -> source.find(shop()).writeTo(folder.resolve("a")))
                .isInstanceOf(OutOfMemoryError.class);
    }

    private static Target withoutMemory(Target target) {
        return (Target)
                Proxy.newProxyInstance(
                        Target.class.getClassLoader(),
                        new Class<?>[] {Target.class},
                        (_, method, arguments) -> {
                            if (method.getName().equals("get")
                                    && String.valueOf(arguments[0]).contains("/parts/")) {
                                throw new OutOfMemoryError();
                            }
                            return method.invoke(target, arguments);
                        });
    }

    @Test
    void sizesShowWhoTakesTheSpace() throws IOException {
        assertThat(util(1, "list --sizes")).contains("there is no backup");
        mainStore(1);
        byte[] noise = new byte[1000];
        site.random.nextBytes(noise);
        run(0xa, HexFormat.of().formatHex(noise));
        long bytes =
                site.target.objects.entrySet().stream()
                        .filter(each -> each.getKey().matches(".*/(parts|changes)/.*"))
                        .mapToLong(each -> each.getValue().length)
                        .sum();
        moveTo("keyspaces/shop");

        JsonArray sizes = JsonParser.parseString(util(0, "list --sizes -w json")).getAsJsonArray();
        JsonObject largest = sizes.get(0).getAsJsonObject();
        assertThat(largest.get("store").getAsString()).isEqualTo("shop");
        assertThat(largest.get("bytes").getAsLong()).isEqualTo(bytes);
        assertThat(util(0, "list --sizes")).containsSubsequence("shop", "kB", "main");
    }
}
