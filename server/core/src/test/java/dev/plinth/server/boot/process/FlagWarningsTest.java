package dev.plinth.server.boot.process;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.config.ConfigFile;
import dev.plinth.server.config.ConfigRules;
import dev.plinth.server.config.Environment;
import dev.plinth.server.config.FeatureGates.Gate;
import dev.plinth.server.config.FlagParser;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.FlagValues;
import dev.plinth.server.testing.CapturedLog;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class FlagWarningsTest {
    private static final String SNAPSHOTS =
            "--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.";
    private static final String V2 = "--v2-deprecation is deprecated and scheduled for removal";

    private static String told(FlagValues values) throws Exception {
        CapturedLog log = new CapturedLog();
        FlagWarnings.logAll(ConfigRules.buildConfig(values), log.log());
        return log.text();
    }

    @Test
    void namesKeysThatAreIgnoredOrMisplaced() throws Exception {
        String file =
                """
                name: a
                no-such-key: 1
                data_dir: d
                peer-crl-file: c
                raft-read-timeout: 5
                trusted-ca-file: t
                peer-transport-security:
                  peer-cert-file: c
                  snapshot-count: 5
                """;
        assertThat(told(ConfigFile.read(file, FlagTable.standard())))
                .contains(
                        "no-such-key is unknown and ignored\",\"line\":2",
                        "data_dir is ignored; did you mean data-dir?",
                        "peer-crl-file is used, but etcd would ignore it",
                        "raft-read-timeout is ignored: it only works as a flag",
                        "trusted-ca-file is used, but etcd only reads client-transport-security.trusted-ca-file",
                        "security.peer-cert-file is ignored; did you mean peer-transport-security.cert-file?",
                        "security.snapshot-count is ignored; did you mean snapshot-count?")
                .doesNotContain("config file: name");
    }

    @Test
    void durationAsANumberOfRevisionsIsAcceptedWithAWarning() throws Exception {
        String file = "auto-compaction-mode: revision\nauto-compaction-retention: ";
        FlagTable table = FlagTable.standard();
        assertThat(told(ConfigFile.read(file + "5m", table))).contains("each nanosecond");
        assertThat(told(ConfigFile.read(file + "'+5'", table))).doesNotContain("each nanosecond");
    }

    @Test
    void formerSpellingOfAFlagWinsOverTheVariableOfItsNewName() throws Exception {
        FlagValues values =
                new FlagParser(FlagTable.standard())
                        .parse(List.of("--experimental-compaction-batch-limit=1"))
                        .values();
        assertThat(Environment.apply(Map.of("ETCD_COMPACTION_BATCH_LIMIT", "2"), values))
                .singleElement()
                .matches(Environment.LogLine::isWarning);
        assertThat(values.number("compaction-batch-limit")).isEqualTo(1);
    }

    @Test
    void emptyCompactionModeIsAcceptedWithAWarning() throws Exception {
        assertThat(told(ConfigFile.read("auto-compaction-mode: ''", FlagTable.standard())))
                .contains("turns automatic compaction off");
    }

    /** k3s and RKE2 write such keys. */
    @Test
    void experimentalKeysOfAFileAreUsed() throws Exception {
        String file =
                """
                experimental-initial-corrupt-check: true
                experimental-watch-progress-notify-interval: 5000000000
                experimental-compaction-batch-limit: 1
                compaction-batch-limit: 2
                """;
        FlagValues values = ConfigFile.read(file, FlagTable.standard());
        assertThat(values.featureGates().isOn(Gate.INITIAL_CORRUPT_CHECK)).isTrue();
        assertThat(values.text("watch-progress-notify-interval")).isEqualTo("5s");
        assertThat(values.number("compaction-batch-limit")).isEqualTo(2);
        assertThat(told(values)).contains("is ignored, because compaction-batch-limit is set");
    }

    @Test
    void warnsOfFlagsRemovedInTheNextEtcd() throws Exception {
        FlagTable table = FlagTable.standard();
        List<String> line = List.of("--max-snapshots=3", "--v2-deprecation=gone");
        assertThat(told(new FlagParser(table).parse(line).values())).contains(SNAPSHOTS, V2);
        assertThat(told(ConfigFile.read("max-snapshots: 3", table))).contains(SNAPSHOTS);
        assertThat(told(new FlagValues(table))).doesNotContain("deprecated");
    }

    @Test
    void deprecationOfTheV2FlagSaysThatDroppingDataStillWorks() throws Exception {
        FlagTable table = FlagTable.standard();

        assertThat(told(ConfigFile.read("v2-deprecation: write-only-drop-data", table)))
                .contains(V2, "drops data of the v2 API");
        assertThat(told(ConfigFile.read("v2-deprecation: write-only", table)))
                .contains(V2)
                .doesNotContain("drops");
    }

    @Test
    void warnsOfAQuotaAboveTheTestedSize() throws Exception {
        FlagTable table = FlagTable.standard();
        long tested = 32L << 30;

        assertThat(told(ConfigFile.read("quota-backend-bytes: " + tested, table)))
                .doesNotContain("quota exceeds");
        assertThat(told(ConfigFile.read("quota-backend-bytes: " + (tested + 1), table)))
                .contains("quota exceeds the maximum value", "the quota applies");
    }

    @Test
    void warnsOfSizesThatWereProbablyNotMeantAsBytes() throws Exception {
        FlagTable table = FlagTable.standard();

        assertThat(told(ConfigFile.read("quota-backend-bytes: 8192\nmax-request-bytes: 10", table)))
                .contains("--quota-backend-bytes is so small", "--max-request-bytes is so small");
        for (String quota : List.of("0", "-1", "16777216")) {
            assertThat(told(ConfigFile.read("quota-backend-bytes: " + quota, table)))
                    .doesNotContain("so small");
        }
    }

    @Test
    void namesTheFlagsThatAFileReplaces() throws Exception {
        List<String> line = List.of("--config-file=f", "--take-over", "--check", "--warm-up=false");
        CapturedLog log = new CapturedLog();
        FlagWarnings.logReplacedByFile(
                new FlagParser(FlagTable.standard()).parse(line).values(), log.log());
        assertThat(log.text()).containsOnlyOnce("ignoring --").contains("ignoring --warm-up,");
    }
}
