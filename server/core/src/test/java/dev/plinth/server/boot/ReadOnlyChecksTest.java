package dev.plinth.server.boot;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.config.ConfigException;
import dev.plinth.server.config.ConfigFile;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.lifecycle.StartException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ReadOnlyChecksTest {
    private static void checkKeys(String file, boolean onlyTls)
            throws ConfigException, StartException {
        ReadOnlyChecks.checkKeys(ConfigFile.read(file, FlagTable.standard()), onlyTls);
    }

    @Test
    void unknownKeysOutsideTheTlsSectionsFailOnlyTheFullCheck() {
        String file = "name: a\nbackup-ulr: b\ndata_dir: d";
        assertThatThrownBy(() -> checkKeys(file, /* onlyTls= */ false))
                .hasMessageEndingWith("backup-ulr (line 2), data_dir (line 3)");
        assertThatCode(() -> checkKeys(file, /* onlyTls= */ true)).doesNotThrowAnyException();
    }

    @ParameterizedTest
    @ValueSource(strings = {"client-transport-security", "peer-transport-security"})
    void unknownKeyInATlsSectionIsNamed(String section) {
        assertThatThrownBy(
                        () -> checkKeys(section + ":\n  trusted-ca-fiel: c", /* onlyTls= */ true))
                .hasMessageEndingWith(section + ".trusted-ca-fiel (line 2)");
    }

    @Test
    void keysThatSomeEtcdKnowsPass() {
        String file =
                """
                debug: false
                enable-v2: false
                force: false
                peer-crl-file: c
                experimental-snapshot-catch-up-entries: 5000
                client-transport-security:
                  allowed-cn: [a]
                """;
        assertThatCode(() -> checkKeys(file, /* onlyTls= */ false)).doesNotThrowAnyException();
    }
}
