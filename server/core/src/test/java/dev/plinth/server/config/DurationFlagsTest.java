package dev.plinth.server.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;

class DurationFlagsTest {
    @Test
    void onlyOurOwnDurationsMayHaveSpaces() throws Exception {
        FlagTable table = FlagTable.standard();
        for (GoFlag flag : table.all()) {
            FlagValues values = new FlagValues(table);
            if (flag.isPlinthDuration()) {
                values.set(flag, "1 h 30 m");
                assertThat(values.text(flag.name())).isEqualTo("1h30m0s");
                assertThatThrownBy(() -> values.set(flag, "1 5s")).hasMessage("parse error");
            } else if (flag.type() instanceof FlagSyntax.Duration) {
                assertThatThrownBy(() -> values.set(flag, "5 s")).hasMessage("parse error");
            }
        }
        assertThat(ConfigFile.read("backup-retention: 48 h", table).text("backup-retention"))
                .isEqualTo("48h0m0s");
    }
}
