package dev.plinth.tools.restore;

import static dev.plinth.tools.restore.Site.eventually;
import static dev.plinth.tools.restore.Site.failing;
import static dev.plinth.tools.restore.Site.found;
import static dev.plinth.tools.restore.Site.ok;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An operator sorts out the histories of several clusters at one URL. */
class HistoriesIT {
    @TempDir private Path folder = Path.of("");

    private static String backUp(Site site) {
        return found("in history (\\S+)\\.", eventually(() -> site.ctl("backup now")));
    }

    @Test
    void emptyStartCostsOneChoice_andTheNextDisasterNone() throws Exception {
        try (Site site = new Site(folder, 1)) {
            String from = " --from " + site.url();
            site.startAll();
            site.create("shop", "deleted");
            ok(site.ctl("put key precious"));
            backUp(site);
            ok(site.ctl("keyspace delete deleted --confirm deleted"));
            String lost = backUp(site);
            site.lose(".lost");

            site.startAll();
            String empty = backUp(site);
            assertThat(ok(site.ctl("backup status"))).contains("warning:", lost, "backup remove");
            assertThat(failing(site.ctl("doctor"))).contains("a restore needs --history");
            site.lose(".empty");
            assertThat(failing(site.restore(1, ""))).contains("--history", lost, empty);
            assertThat(failing(site.util("backup verify" + from))).contains("a restore would fail");

            ok(site.restore(1, "--history " + lost));
            site.startAll();
            assertThat(site.value("shop", "name")).isEqualTo("shop");
            ok(site.tenant("shop", "put name later"));
            backUp(site);
            String remove = "backup remove" + from + " --history ";
            assertThat(failing(site.util(remove + empty + " --confirm"))).contains("may still run");
            assertThat(failing(site.util(remove + empty + " --force"))).contains("add --confirm");
            ok(site.util(remove + empty + " --force --confirm"));
            ok(site.util("backup verify" + from));
            site.lose(".again");

            ok(site.restore(1, "--initial-cluster-token other"));
            site.startAll();
            assertThat(site.value("main", "key")).isEqualTo("precious");
            assertThat(site.value("shop", "name")).isEqualTo("later");
            backUp(site);
            // A keyspace checks its backup anew when it learns the main store's new history ID.
            assertThat(eventually(() -> site.ctl("backup status")))
                    .contains(lost, "keyspace shop: history")
                    .doesNotContain("warning:");
            assertThat(ok(site.util(remove + lost + " --force --confirm")))
                    .contains("keyspace shop: ", "keyspace deleted stays");
            ok(site.util("backup verify" + from));
            assertThat(ok(site.util("backup get name" + from + "/keyspaces/deleted")))
                    .contains("deleted\n");
        }
    }
}
