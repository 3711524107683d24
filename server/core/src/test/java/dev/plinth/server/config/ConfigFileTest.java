package dev.plinth.server.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.charset.StandardCharsets;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ConfigFileTest {
    private static FlagValues read(String text) throws ConfigException {
        return ConfigFile.read(text, FlagTable.standard());
    }

    @Test
    void readsScalarsListsAndMaps() throws Exception {
        FlagValues values =
                read(
                        """
                        name: 'a'
                        Data-Dir: d
                        heartbeat-interval: 50
                        watch-progress-notify-interval: 600000000000
                        pre-vote: false
                        listen-client-urls: http://127.0.0.1:2,http://127.0.0.1:1
                        log-outputs: [stderr]
                        no-such-key: 1
                        raft-read-timeout: 7
                        discovery-fallback: 'proxy'
                        client-transport-security:
                          cert-file: c
                          client-cert-auth: true
                        peer-transport-security:
                          allowed-cn: [x, y]
                        socket-options:
                          reuse-port: true
                        discovery-config:
                          token: t
                          client:
                            endpoints: [e1, e2]
                            dial-timeout: 1000000000
                        """);
        assertThat(values.text("name")).isEqualTo("a");
        assertThat(values.text("data-dir")).isEqualTo("d");
        assertThat(values.number("heartbeat-interval")).isEqualTo(50);
        assertThat(values.nanos("watch-progress-notify-interval")).isEqualTo(600_000_000_000L);
        assertThat(values.bool("pre-vote")).isFalse();
        assertThat(ListenUrl.texts(values.urls("listen-client-urls")))
                .containsExactly("http://127.0.0.1:1", "http://127.0.0.1:2");
        assertThat(values.words("log-outputs")).containsExactly("stderr");
        assertThat(values.isGiven("raft-read-timeout")).isFalse();
        assertThat(values.text("discovery-fallback")).isEqualTo("proxy");
        assertThat(values.text("cert-file")).isEqualTo("c");
        assertThat(values.bool("client-cert-auth")).isTrue();
        assertThat(values.words("peer-cert-allowed-cn")).containsExactly("x", "y");
        assertThat(values.bool("socket-reuse-port")).isTrue();
        assertThat(values.text("discovery-token")).isEqualTo("t");
        assertThat(values.words("discovery-endpoints")).containsExactly("e1", "e2");
        assertThat(values.nanos("discovery-dial-timeout")).isEqualTo(1_000_000_000L);
    }

    @ParameterizedTest
    @CsvSource({
        "client-transport-security, allowed-cn, client-cert-allowed-cn",
        "client-transport-security, allowed-hostname, client-cert-allowed-hostname",
        "peer-transport-security, allowed-cn, peer-cert-allowed-cn",
        "peer-transport-security, allowed-hostname, peer-cert-allowed-hostname"
    })
    void eachItemOfAllowedNamesIsOneName(String section, String key, String flag) throws Exception {
        String start = section + ":\n  " + key + ": ";
        for (String empty : List.of("['']", "\n  -\n")) {
            FlagValues values = read(start + empty);
            assertThat(values.words(flag)).containsExactly("");
            assertThat(values.keyWarnings().getFirst().problem()).contains("empty name");
        }
        FlagValues comma = read(start + "['a,b', c]");
        assertThat(comma.words(flag)).containsExactly("a,b", "c");
        assertThat(comma.keyWarnings().getFirst().problem()).contains("comma");

        assertThat(read(start + "[a, b]").keyWarnings()).isEmpty();
        assertThat(read(start + "[]").words(flag)).isEmpty();
        assertThat(read(start + "a,b").words(flag)).containsExactly("a", "b");
        assertThat(read(start + "''").keyWarnings().getFirst().problem()).contains("is empty");
    }

    @Test
    void sectionWinsOverAKeyAtTheTop() throws Exception {
        FlagValues values =
                read(
                        """
                        client-transport-security:
                          trusted-ca-file: clients.crt
                        peer-transport-security:
                          trusted-ca-file: peers.crt
                          skip-client-san-verification: false
                        trusted-ca-file: ""
                        peer-trusted-ca-file: other.crt
                        experimental-peer-skip-client-san-verification: true
                        key-file: k
                        """);
        assertThat(values.text("trusted-ca-file")).isEqualTo("clients.crt");
        assertThat(values.text("peer-trusted-ca-file")).isEqualTo("peers.crt");
        assertThat(values.bool("peer-skip-client-san-verification")).isFalse();
        assertThat(values.text("key-file")).isEqualTo("k");
        assertThat(values.keyWarnings())
                .contains(
                        new FlagValues.KeyWarning(
                                "trusted-ca-file",
                                6,
                                "is ignored, because client-transport-security.trusted-ca-file is set"));
    }

    @ParameterizedTest
    @CsvSource({
        "client-transport-security, trusted-ca-file, '\"\"', trusted-ca-file",
        "client-transport-security, key-file, '\"\"', key-file",
        "peer-transport-security, trusted-ca-file, '\"\"', peer-trusted-ca-file",
        "discovery-config, token, '\"\"', discovery-token"
    })
    void emptyValueInASectionLeavesTheKeyAtTheTopInForce(
            String section, String key, String empty, String flag) throws Exception {
        FlagValues values = read(section + ":\n  " + key + ": " + empty + "\n" + flag + ": a");
        assertThat(values.words(flag)).containsExactly("a");
        assertThat(values.keyWarnings())
                .contains(
                        new FlagValues.KeyWarning(
                                flag, 3, "is used, but etcd only reads " + section + "." + key));
    }

    @ParameterizedTest
    @CsvSource({
        "client-transport-security, cert-file, '\"\"', cert-file",
        "client-transport-security, client-cert-file, '\"\"', client-cert-file",
        "client-transport-security, client-key-file, '\"\"', client-key-file",
        "client-transport-security, allowed-cn, [], client-cert-allowed-cn",
        "client-transport-security, allowed-hostname, '\"\"', client-cert-allowed-hostname",
        "peer-transport-security, cert-file, '\"\"', peer-cert-file",
        "peer-transport-security, key-file, '\"\"', peer-key-file",
        "peer-transport-security, client-cert-file, '\"\"', peer-client-cert-file",
        "peer-transport-security, client-key-file, '\"\"', peer-client-key-file",
        "peer-transport-security, allowed-cn, '\"\"', peer-cert-allowed-cn",
        "peer-transport-security, allowed-hostname, [], peer-cert-allowed-hostname"
    })
    void otherEmptyValuesInASectionWinAsInEtcd(
            String section, String key, String empty, String flag) throws Exception {
        FlagValues values = read(section + ":\n  " + key + ": " + empty + "\n" + flag + ": a");
        assertThat(values.words(flag)).isEmpty();
        assertThat(values.keyWarnings())
                .contains(
                        new FlagValues.KeyWarning(
                                flag, 3, "is ignored, because " + section + "." + key + " is set"));
    }

    @Test
    void formerNameAtTheTopIsToldItsSection() throws Exception {
        FlagValues values = read("experimental-peer-skip-client-san-verification: true");
        assertThat(values.keyWarnings().getFirst().problem())
                .endsWith("only reads peer-transport-security.skip-client-san-verification");
    }

    @Test
    void sectionsThatDifferInCaseAddUp() throws Exception {
        FlagValues values =
                read(
                        """
                        client-transport-security:
                          cert-file: lower
                        Client-Transport-Security:
                          cert-file: upper
                          allowed-cn: [root]
                        """);
        assertThat(values.text("cert-file")).isEqualTo("lower");
        assertThat(values.words("client-cert-allowed-cn")).containsExactly("root");
    }

    @Test
    void readsJsonAndTheEmptyFile() throws Exception {
        assertThat(read("{\"name\": \"j\", \"max-txn-ops\": 7}").number("max-txn-ops"))
                .isEqualTo(7);
        assertThat(read("").text("name")).isEqualTo("default");
    }

    @Test
    void fileMaySetListenUrlsWithoutAdvertiseUrls() throws Exception {
        ServerConfig config =
                ConfigRules.buildConfig(read("listen-client-urls: http://127.0.0.1:1"));
        assertThat(ListenUrl.texts(config.cluster().advertiseClient()))
                .containsExactly("http://localhost:2379");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "listen-peer-urls: xx | unexpected error setting up listen-peer-urls: URL scheme",
                "grpc-keepalive-min-time: 5s | error unmarshaling JSON: grpc-keepalive-min-time",
                "max-txn-ops: x | error unmarshaling JSON: max-txn-ops (line 1): parse error; accepted: a",
                "max-txn-ops: 8.5 | error unmarshaling JSON: max-txn-ops (line 1): \"8.5\" does not",
                "pre-vote: maybe | error unmarshaling JSON: pre-vote (line 1): parse error; accepted",
                "name:a | error unmarshaling JSON: line 1: expected lines like \"key: value\"",
                "client-transport-security: 1 | error unmarshaling JSON: client-transport-security",
                "a: b: c | error converting YAML to JSON: yaml: line 1: mapping values",
                "[1] | error unmarshaling JSON: line 1: expected lines"
            })
    void invalidValuesAreRefused(String text, String message) {
        assertThatThrownBy(() -> read(text))
                .isInstanceOf(ConfigException.class)
                .hasMessageStartingWith(message);
    }

    @Test
    void ownDurationsTakeUnitsAndRefuseNumbersThatLackOne() throws Exception {
        List<String> own =
                FlagTable.standard().all().stream()
                        .filter(flag -> flag.group() == GoFlag.Group.PLINTH)
                        .filter(flag -> flag.type() instanceof FlagSyntax.Duration)
                        .map(GoFlag::name)
                        .toList();
        assertThat(own).contains("backup-retention", "scrub-interval", "autopilot-interval");
        for (String name : own) {
            FlagValues values = read(name + ": 1m30s");
            assertThat(values.nanos(name)).isEqualTo(90_000_000_000L);
            assertThat(values.keyWarnings()).isEmpty();
            assertThat(read(name + ": 0").nanos(name)).isZero();
            for (String bare : List.of("72", "'72'", "1.5", "259200")) {
                assertThatThrownBy(() -> read(name + ": " + bare))
                        .hasMessageContaining(name + " (line 1): ")
                        .hasMessageContaining("missing unit")
                        .hasMessageContaining("such as 72h");
            }
        }
    }

    @Test
    void ownDurationInNanosecondsStillWorksAndIsNamed() throws Exception {
        FlagValues values = read("backup-retention: 259200000000000");
        assertThat(values.text("backup-retention")).isEqualTo("72h0m0s");
        assertThat(values.keyWarnings().getFirst().problem()).contains("72h0m0s");
        assertThat(read("backup-interval: 2e8").text("backup-interval")).isEqualTo("200ms");
        // Three days in milliseconds.
        assertThatThrownBy(() -> read("backup-retention: 259200000"))
                .hasMessageContaining("missing unit");
        assertThat(read("grpc-keepalive-timeout: 72").nanos("grpc-keepalive-timeout"))
                .isEqualTo(72);
    }

    @Test
    void tabIsReportedWithItsLine() {
        assertThatThrownBy(() -> read("name: a\nsocket-options:\n\treuse-port: true\n"))
                .isInstanceOf(ConfigException.class)
                .hasMessageStartingWith("error converting YAML to JSON: yaml: line 3: ")
                .hasMessageContaining("TAB");
    }

    @Test
    void readsBooleansAndNumbersLikeEtcd() throws Exception {
        FlagValues values =
                read(
                        """
                        pre-vote: off
                        strict-reconfig-check: No
                        enable-pprof: yes
                        quota-backend-bytes: 8_589_934_592
                        max-request-bytes: 8e9
                        max-txn-ops: 0100
                        grpc-keepalive-timeout: 5e9
                        name: yes
                        initial-cluster-token: 1.10
                        """);
        assertThat(values.bool("pre-vote")).isFalse();
        assertThat(values.bool("strict-reconfig-check")).isFalse();
        assertThat(values.bool("enable-pprof")).isTrue();
        assertThat(values.number("quota-backend-bytes")).isEqualTo(8_589_934_592L);
        assertThat(values.number("max-request-bytes")).isEqualTo(8_000_000_000L);
        assertThat(values.number("max-txn-ops")).isEqualTo(64);
        assertThat(values.nanos("grpc-keepalive-timeout")).isEqualTo(5_000_000_000L);
        assertThat(values.text("name")).isEqualTo("yes");
        assertThat(values.text("initial-cluster-token")).isEqualTo("1.10");
    }

    @Test
    void quotedBooleansAndNumbersAreAccepted() throws Exception {
        FlagValues values = read("{pre-vote: 'false', max-txn-ops: \"7\"}");
        assertThat(values.bool("pre-vote")).isFalse();
        assertThat(values.number("max-txn-ops")).isEqualTo(7);
    }

    @Test
    void invalidUtf8IsReportedWithItsLine() {
        byte[] file = "name: a\ndata-dir: b\u00e4\n".getBytes(StandardCharsets.ISO_8859_1);
        assertThatThrownBy(() -> ConfigFile.read(file, FlagTable.standard()))
                .isInstanceOf(ConfigException.class)
                .hasMessageContaining("line 2: ")
                .hasMessageContaining("save the file as UTF-8");
    }
}
