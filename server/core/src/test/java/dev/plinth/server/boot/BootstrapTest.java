package dev.plinth.server.boot;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.config.ServerConfig;
import java.util.List;
import org.junit.jupiter.api.Test;

final class BootstrapTest {
    /** Keyspaces follow this setting, and would leave their groups. */
    @Test
    void startWithoutALogForcesNoCluster() {
        ServerConfig flags = WholeMember.config(List.of("--force-new-cluster"));
        assertThat(Bootstrap.effectiveConfig(flags, false, true).cluster().forceNewCluster())
                .isTrue();
        assertThat(Bootstrap.effectiveConfig(flags, false, false).cluster().forceNewCluster())
                .isFalse();
    }
}
