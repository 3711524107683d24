package dev.plinth.tools.keyspace;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.cli.Console;
import dev.plinth.keyspaces.admin.KeyspaceEntry;
import dev.plinth.keyspaces.admin.MainAccess;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.keyspaces.admin.Outcome;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.routing.ClientInfo;
import dev.plinth.tools.diagnostics.Ctl;
import dev.plinth.tools.diagnostics.ResultFormat;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class KeyspaceChangesTest extends OnFakeCluster {
    @Test
    void aCreationSaysHowClientsConnect() {
        assertThat(keyspace("create Events --port 2479 --quota 4GiB"))
                .contains(
                        "Created keyspace events.", "4.0 GiB", "--endpoints=http://127.0.0.1:2479");
        assertThat(keyspace("list")).containsPattern("events +a1 +2479 +- +- +4.0 GiB +active");
        assertThat(keyspace("list -w json")).contains("\"quotaBytes\":4294967296");
        assertThat(failing("create events --port 2480")).contains("exists already");
        Ctl again = ctl("keyspace create events --port 2480 --if-missing");
        assertThat(again.code()).isZero();
        assertThat(again.err()).contains("its settings differ");
        assertThat(cluster.named("events").address().port()).isEqualTo(2479);
    }

    @Test
    void aMemberWithTlsIsNotNamedWithHttp() {
        Address address = new Address(3000, List.of(), List.of());
        KeyspaceEntry entry =
                new KeyspaceEntry("a", "a1", Keyspace.State.ACTIVE, address, 1, null, false, false);
        List<String> both = List.of("http://one:2379", "https://one:2479");
        List<String> plain = List.of("http://two:2379", "unixs://socket:0");
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        Console console = Console.of(InputStream.nullInputStream(), out, out);

        new ChangeMessages(console, ResultFormat.JSON)
                .print(
                        "",
                        Outcome.unchanged("1", MainAccess.UNCHANGED, entry),
                        List.of(
                                new MemberReport.Member("1", "m1", both, false),
                                new MemberReport.Member("2", "m2", plain, false)),
                        /* showsHowToConnect= */ true);
        console.flush();

        assertThat(out.toString(UTF_8)).contains("[\"https://one:3000\",\"http://two:3000\"]");
    }

    @Test
    void anAddressMustWorkOnEveryMember() {
        second.hasTls = false;
        assertThat(failing("create a --port " + (FakeCluster.MEMBER_PORT + 2)))
                .contains(second.url(), "--listen-peer-urls");
        assertThat(failing("create a --server-name a.db.example"))
                .contains("server names need TLS");
        assertThat(failing("create a --client-name a")).contains("--client-cert-auth");
        second.hasTls = true;
        assertThat(failing("create a --server-name a.example"))
                .contains("only valid for *.db.example");
        assertThat(failing("create a --server-name localhost"))
                .contains("always leads to the main store");
        assertThat(failing("create a_b --port 3000")).contains("is no name for a keyspace");
        assertThat(failing("create main --port 3000")).contains("the cluster's own store");
        assertThat(cluster.catalog).isEqualTo(Catalog.EMPTY);
    }

    @Test
    void wrongInputIsNamed() {
        Map.of(
                        "create a", "give --port, --server-name or --client-name",
                        "create a --port 1 --quota 4", "without a unit counts bytes",
                        "create a --port 1 --quota much", "such as 500MB or 4GiB",
                        "create a --server-name https://a.db.example", "not a URL",
                        "create a --port 1 --to-time now", "--to-time needs --from",
                        "delete a --keep soon", "such as 0, 30m, 24h or 7d",
                        "update a --admit some", "expected listed or all",
                        "update a", "no flag says what to change",
                        "update main --quota 1GiB", "--quota-backend-bytes",
                        "restore a --from x --bump-revision 0", "expected 1 to")
                .forEach((words, message) -> {
                    Ctl run = ctl("keyspace " + words);
                    assertThat(run.code()).as(words).isEqualTo(2);
                    assertThat(run.err().lines().findFirst().orElseThrow()).contains(message);
                });
    }

    @Test
    void aDirectoryIsNoSnapshot(@TempDir Path folder) {
        Ctl run = ctl("keyspace create a --port 3000 --from " + folder);
        assertThat(run.code()).isOne();
        assertThat(run.err()).contains(folder + " is a directory", "file://" + folder);
    }

    @Test
    void anUpdateKeepsWhatNoFlagNames() {
        keyspace("create a --port 3000 --server-name A.db.example. --quota 1.5Gi");
        keyspace("update a --add-server-name b.db.example");
        assertThat(cluster.named("a").quotaBytes()).isEqualTo(3L << 29);
        keyspace("update a --quota 500mb");
        assertThat(cluster.named("a").quotaBytes()).isEqualTo(500_000_000);
        assertThat(cluster.named("a").address())
                .isEqualTo(new Address(3000, List.of("a.db.example", "b.db.example"), List.of()));
        assertThat(failing("update a --port 0 --server-name=")).contains("could not reach");
    }

    @Test
    void theFirstNameShutsNoClientOfAnyMemberOut() {
        first.visitors.add(new ClientInfo(0, "one.db.example", "", false));
        second.visitors.add(new ClientInfo(0, "two.db.example", "", false));
        String remedy =
                "update main --add-server-name one.db.example --add-server-name two.db.example";
        assertThat(failing("create shop --server-name shop.db.example"))
                .contains("plinth ctl keyspace " + remedy + "\n");
        assertThat(cluster.catalog).isEqualTo(Catalog.EMPTY);

        keyspace(remedy);
        assertThat(keyspace("create shop --server-name shop.db.example"))
                .contains("admits only listed names");
        assertThat(failing("update main --remove-server-name two.db.example"))
                .contains("server name two.db.example");
        keyspace("update main --remove-server-name two.db.example --force");
    }

    @Test
    void noChangeTakesConnectedClientsFromTheirKeyspace() {
        keyspace("create shop --server-name shop.db.example --client-name shop");
        keyspace("create events --port 3000");
        second.tenants.add(new ClientInfo(0, "", "shop", false));
        second.tenants.add(new ClientInfo(3000, "", "blog", false));
        Catalog before = cluster.catalog;
        assertThat(failing("create empty --client-name shop"))
                .contains("client name shop: from shop to empty", "--force");
        assertThat(failing("create more --client-name shop --port 3001"))
                .contains("client name shop: from shop to no store");
        assertThat(failing("update main --add-client-name shop"))
                .contains("client name shop: from shop to main");
        assertThat(failing("create blog --client-name blog"))
                .contains("client name blog: from events to no store");
        assertThat(cluster.catalog).isEqualTo(before);

        keyspace("update events --client-name blog");
        keyspace("create blog --client-name blog");
        keyspace("update events --port 3002");
        keyspace("create empty --client-name shop --force");
    }

    @Test
    void onlyAnExplicitFlagOpensAKeyspace() {
        assertThat(keyspace("create shop --port 3000 --client-name api"))
                .contains("Client name api gains access to keyspace shop.");
        assertThat(failing("update shop --remove-client-name api --force"))
                .contains("replace their names with --client-name", "--admit all");
        assertThat(keyspace("update shop --client-name nobody")).doesNotContain("Every client");
        assertThat(failing("update shop --admit all")).contains("would open the main store");

        keyspace("update main --admit listed --older-members refuse");
        assertThat(keyspace("update shop --remove-client-name nobody --admit all"))
                .containsPattern("Every client .* gains access to keyspace shop")
                .doesNotContain("the main store");
    }

    @Test
    void openingTheMainStoreSaysWhoGainsIt() {
        keyspace("create shop --client-name api");
        keyspace("create events --port 3000");
        assertThat(keyspace("update main --add-client-name admin"))
                .contains("Client name admin gains access to the main store.");
        assertThat(keyspace("update main --older-members allow")).contains("including tenants");
        assertThat(failing("update main --admit all")).contains("as \"shop\" does");

        keyspace("delete shop --confirm shop");
        assertThat(ctl("keyspace list").err()).isEmpty();
        assertThat(keyspace("update main --admit all"))
                .containsPattern("Every client .* gains access to the main store");
        assertThat(ctl("keyspace list").err()).contains("--admit listed");
        second.visitors.add(new ClientInfo(0, "", "kube", false));
        assertThat(failing("update main --admit listed")).contains("--add-client-name kube");
    }

    @Test
    void aDeletedKeyspaceDoesNotKeepItsSuccessorFromLeavingThePort() {
        keyspace("create old --port 3000");
        keyspace("delete old --confirm old");
        keyspace("create shop --port 3000");
        second.tenants.add(new ClientInfo(3000, "", "", false));
        keyspace("update shop --port 3001");
        assertThat(keyspace("list")).contains("3001");
    }

    @Test
    void aMemberThatCannotBeAskedOnlyStopsWhatMayShutClientsOut() {
        second.stop();
        assertThat(failing("create a --server-name a.db.example --command-timeout 500ms"))
                .contains("cannot ask member m2", "--force");
        keyspace("create a --port 3000 --command-timeout 500ms");
    }

    @Test
    void anOlderMemberIsNamedButStopsNoUpdate() throws IOException {
        keyspace("create a --port 3000");
        second.downgrade();
        assertThat(ctl("keyspace update a --port 3001").err()).contains("m2", "an older Plinth");
        assertThat(cluster.named("a").address().port()).isEqualTo(3001);
        first.downgrade();
        assertThat(failing("list")).startsWith("Error: this endpoint does not manage keyspaces");
    }

    @Test
    void aDeletionAsksForTheNameAndCanBeUndone() {
        keyspace("create shop --port 3000");
        assertThat(failing("delete shop")).contains("--confirm shop");
        assertThat(failing("delete shop --confirm shops")).contains("nothing was changed");
        assertThat(typing("yes\n", "keyspace delete shop").code()).isOne();
        assertThat(keyspace("list")).contains("shop");

        assertThat(typing("shop\n", "keyspace delete shop --keep 1d12h").out())
                .contains("until 1970-01-02T12:00:00Z", first.folder + "/keyspaces/shop.a1");
        assertThat(keyspace("list")).doesNotContain("shop");
        assertThat(keyspace("list --deleted")).contains("deleted, kept until 1970-01-02T12");
        assertThat(failing("status shop")).contains("undelete shop");

        keyspace("create shop --port 3000");
        keyspace("delete shop --confirm shop");
        assertThat(failing("undelete shop")).contains("--id a1", "--id a2");
        keyspace("undelete shop --id 0xA1");
        assertThat(cluster.named("shop").clusterId()).isEqualTo(0xa1);
    }

    @Test
    void anUndeleteSaysIfTheKeyspaceIsStillStarting() {
        keyspace("create shop --port 3000");
        keyspace("delete shop --confirm shop");
        assertThat(keyspace("undelete shop")).doesNotContain("still starting");
        keyspace("delete shop --confirm shop");
        cluster.members.forEach(member -> member.troubles.put(0xa1L, "it is not open yet"));
        assertThat(keyspace("undelete shop"))
                .contains("Brought keyspace shop back", "still starting", "keyspace status shop");
    }

    @Test
    void aChangeThatTakesTheRevisionBackSaysSo() {
        assertThat(ctl("keyspace create shop --port 3000").err()).isEmpty();
        keyspace("delete shop --confirm shop");
        assertThat(ctl("keyspace undelete shop").err()).isEmpty();
        keyspace("delete shop --confirm shop");
        assertThat(ctl("keyspace create shop --port 3000").err()).contains("Restart its clients");
        keyspace("delete shop --confirm shop");
        assertThat(ctl("keyspace undelete shop --id a1").err()).contains("Restart its clients");
    }

    @Test
    void aRepairGoesToTheMemberWhoseReplicaHasStopped() {
        keyspace("create shop --port 3000");
        assertThat(failing("repair shop")).contains("--member");
        second.troubles.put(0xa1L, "its log is damaged");
        keyspace("repair shop");
        assertThat(second.repaired).containsExactly(0xa1L);
        assertThat(first.repaired).isEmpty();
        keyspace("repair shop --member m1");
        assertThat(first.repaired).containsExactly(0xa1L);
    }

    @Test
    void onlyRootIsServed() {
        String token = first.main.enableAuth();
        assertThat(failing("list")).contains("user name is empty");
        assertThat(failing("create a --port 3000 --auth-jwt-token " + token))
                .containsAnyOf("permission denied", "invalid auth token");
        assertThat(cluster.catalog).isEqualTo(Catalog.EMPTY);
    }
}
