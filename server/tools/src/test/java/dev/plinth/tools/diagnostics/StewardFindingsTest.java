package dev.plinth.tools.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.plinth.server.diagnostics.Diagnosis;
import dev.plinth.server.diagnostics.Diagnosis.Severity;
import dev.plinth.steward.rules.LoggedCondition;
import dev.plinth.steward.survey.AutopilotStatus;
import java.util.List;
import org.junit.jupiter.api.Test;

class StewardFindingsTest {
    private static AutopilotStatus.Member member(String id, String... notes) {
        return new AutopilotStatus.Member(
                id, "m" + id, AutopilotStatus.State.ACTIVE, List.of(notes));
    }

    private static String waits(LoggedCondition notice, String reason) {
        notice.setReason(reason);
        return AutopilotStatus.WAITS + notice.text();
    }

    private static AutopilotStatus status(AutopilotStatus.Member... members) {
        return new AutopilotStatus(null, List.of(members));
    }

    @Test
    void onlyAWaitThatNeedsTheOperatorIsAWarning() {
        AutopilotStatus status =
                status(
                        member(
                                "1",
                                waits(
                                        LoggedCondition.forOperator("not repaired", (_, _) -> {}),
                                        "m2 is damaged"),
                                waits(
                                        new LoggedCondition("no voter yet", (_, _) -> {}),
                                        "m3 is catching up"),
                                AutopilotStatus.HOLDS_BACK + "defragment: m2 is down",
                                "last: defragment"));

        assertThat(StewardFindings.of(status, "1"))
                .extracting(Diagnosis::level, Diagnosis::text)
                .containsExactly(
                        tuple(Severity.WARNING, "not repaired: m2 is damaged"),
                        tuple(Severity.NOTE, "no voter yet: m3 is catching up"),
                        tuple(Severity.NOTE, "the autopilot holds back defragment: m2 is down"));
    }

    @Test
    void memberOnlyShowsItsOwnReasons() {
        AutopilotStatus status = status(member("1"), member("2", AutopilotStatus.WAITS + "why"));

        assertThat(StewardFindings.of(status, "1")).isEmpty();
        assertThat(StewardFindings.of(status, "2")).hasSize(1);
    }

    @Test
    void reasonCannotControlTheTerminal() {
        AutopilotStatus status = status(member("1", AutopilotStatus.WAITS + "\033[2Jm2 is down"));

        assertThat(StewardFindings.of(status, "1").getFirst().text())
                .endsWith("m2 is down")
                .doesNotContain("\033");
    }
}
