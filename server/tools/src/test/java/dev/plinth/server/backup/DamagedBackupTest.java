package dev.plinth.server.backup;

import static dev.plinth.server.backup.BackupSite.HOUR;
import static dev.plinth.server.backup.BackupSite.revision;
import static dev.plinth.server.backup.BackupSite.time;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.backup.BackupSite.Cluster;
import dev.plinth.server.backup.BackupSite.Member;
import dev.plinth.server.backup.archive.KeyFile;
import dev.plinth.server.backup.restore.HistorySummary;
import dev.plinth.server.backup.restore.RestoreGoal;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Base64;
import java.util.Locale;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What a restore does and says if objects or keys are not as they should be. */
class DamagedBackupTest {
    private static final String KEY = "ab".repeat(32);
    private static final String OTHER_KEY = Base64.getEncoder().encodeToString(new byte[32]);

    private Path folder;
    private BackupSite site;

    @BeforeEach
    void open(@TempDir Path temporary) throws IOException {
        folder = temporary;
        site = new BackupSite(folder);
    }

    @AfterEach
    void close() throws IOException {
        site.close();
    }

    /** Revisions 2 to 7 in a delta each, with copies at the revisions 1 and 4. */
    private void write() {
        Cluster cluster = site.new Cluster();
        Member leader = cluster.startLeader();
        for (int revision = 2; revision <= 7; revision++) {
            site.millis += revision == 4 ? 6 * HOUR : 0;
            cluster.put("key", "secret" + revision);
            leader.work();
        }
    }

    private String delta(int revision) {
        return site.target.names("/changes/").get(revision - 2);
    }

    private void flip(String name, int at) {
        Objects.requireNonNull(site.target.objects.get(name))[at] ^= 1;
    }

    private HistorySummary verify() throws IOException {
        return site.verify("");
    }

    @Test
    void everyDamagedByteOfADeltaIsNamedWithTheLastMoment() throws IOException {
        write();
        String delta = delta(6);
        for (int at = 0; at < Objects.requireNonNull(site.target.objects.get(delta)).length; at++) {
            flip(delta, at);
            assertThatThrownBy(() -> site.get("", RestoreGoal.NEWEST, "key"))
                    .hasMessageContainingAll(delta + " is damaged", "restored is revision 5 at");
            flip(delta, at);
        }
        flip(delta, 20);
        assertThat(site.get("", revision(5), "key")).isEqualTo("secret5");
        assertThat(verify().problems()).singleElement().asString().startsWith(delta);
        assertThat(verify().spans().getLast().last().revision()).isEqualTo(5);
    }

    @Test
    void missingDeltaEndsASpanAndTheNextCopyBeginsOne() throws IOException {
        write();
        site.target.objects.remove(delta(3));
        assertThat(verify().problems()).singleElement().asString().contains("from revision 2 at");
        assertThat(verify().spans())
                .map(span -> span.first().revision() + "-" + span.last().revision())
                .containsExactly("1-2", "4-7");
        assertThatThrownBy(() -> site.get("", revision(3), "key"))
                .hasMessageContainingAll("lacks the changes", "restored is revision 2 at");
        assertThat(site.get("", RestoreGoal.NEWEST, "key")).isEqualTo("secret7");
    }

    @Test
    void restoreThatEndsAtAGapWithinItsMillisecondWarns() throws IOException {
        Cluster cluster = site.new Cluster();
        Member leader = cluster.startLeader();
        cluster.put("key", "first");
        long shared = site.millis;
        leader.work();
        // The clock that the members see has not moved when they apply the next entry.
        site.jumpMillis = shared - site.millis - 10;
        cluster.put("key", "second");
        site.jumpMillis = 0;
        leader.work();
        cluster.put("key", "later");
        leader.work();
        assertThat(site.get("", time(shared), "key")).isEqualTo("second");
        assertThat(site.warnings).isEmpty();

        site.target.objects.remove(delta(3));
        assertThat(site.get("", revision(2), "key")).isEqualTo("first");
        assertThat(site.warnings).isEmpty();
        assertThat(site.get("", time(shared), "key")).isEqualTo("first");
        assertThat(site.warnings)
                .singleElement()
                .asString()
                .contains("lacks the changes", "same millisecond");
    }

    @Test
    void olderCopyReplacesADamagedOne() throws IOException {
        write();
        String intact = site.restore("", RestoreGoal.NEWEST);
        flip(site.target.names("/parts/").getLast(), 20);
        assertThat(site.restore("", RestoreGoal.NEWEST)).isEqualTo(intact);
        site.target.objects.remove(site.target.names("/parts/").getFirst());
        assertThatThrownBy(() -> site.restore("", RestoreGoal.NEWEST))
                .hasMessageContaining("no intact copy");
        assertThat(verify().problems()).hasSize(2);
    }

    @Test
    void objectUnderAnotherNameIsDamaged() {
        write();
        site.target.objects.put(
                delta(6), Objects.requireNonNull(site.target.objects.get(delta(5))));
        assertThatThrownBy(() -> site.get("", RestoreGoal.NEWEST, "key"))
                .hasMessageContaining(delta(6) + " is damaged");
    }

    @Test
    void encryptedBackupNeedsItsKey() throws IOException {
        site.useKeys(KEY);
        write();
        assertThat(site.target.objects.values())
                .noneMatch(object -> new String(object, UTF_8).contains("secret"));
        site.useKeys(
                "\uFEFF# the new one\r\n" + OTHER_KEY + "\r\n\r\n " + KEY.toUpperCase(Locale.ROOT));
        assertThat(site.get("", RestoreGoal.NEWEST, "key")).isEqualTo("secret7");
        site.useKeys(OTHER_KEY);
        assertThatThrownBy(() -> site.get("", RestoreGoal.NEWEST, "key"))
                .hasMessageMatching(
                        ".* is encrypted with the key \\w{8}, but .*keys only has 66687aad");
        site.keys = null;
        assertThatThrownBy(() -> site.get("", RestoreGoal.NEWEST, "key"))
                .hasMessageContaining("--key-file");
    }

    @Test
    void keyFileRefusesPlainObjects() throws IOException {
        write();
        assertThat(site.target.objects.values())
                .anyMatch(object -> new String(object, UTF_8).contains("secret"));
        site.useKeys(KEY);
        assertThatThrownBy(() -> site.get("", RestoreGoal.NEWEST, "key"))
                .hasMessageContaining("is not encrypted");
    }

    @Test
    void wrongKeyFileIsNamedWithoutItsContent() {
        assertThatThrownBy(() -> site.useKeys(KEY + "\nmy password"))
                .hasMessageContaining("keys, line 2: expected a key of 32 bytes")
                .hasMessageNotContaining("password");
        assertThatThrownBy(() -> site.useKeys("")).hasMessageContaining("keys: expected a key");
        assertThatThrownBy(() -> KeyFile.read(folder.resolve("absent"), site.libraries))
                .hasMessageEndingWith("absent: no such file or directory");
    }
}
