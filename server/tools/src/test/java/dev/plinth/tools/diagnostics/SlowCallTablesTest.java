package dev.plinth.tools.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.tools.diagnostics.SlowCallTables.MemberSlowCalls;
import java.util.List;
import org.junit.jupiter.api.Test;

class SlowCallTablesTest {
    @Test
    void missingRecordNamesKeyspacesAsAReason() {
        SlowCallTables tables =
                new SlowCallTables(List.of(new MemberSlowCalls("m1", "1", null)), List.of());
        assertThat(tables.text(ResultFormat.SIMPLE))
                .startsWith("m1: no record of slow calls: keyspaces keep none");
    }
}
