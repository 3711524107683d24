package dev.plinth.lab.keyspaces;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class KeyspacesReportTest {
    @Test
    void meetsOnlyTargetsThatWereMeasuredAndKept() {
        String text =
                new KeyspacesReport("title", "plinth", "etcd")
                        .atMost("kept", 2, 50, 2)
                        .atMost("exceeded", 2.5, 2)
                        .atMost("no figure", Double.NaN, 2)
                        .ratioAtMost("low ratio", 5, 50, 0.1)
                        .ratioAtMost("high ratio", 0.05, 0.25, 0.1)
                        .ratioAtMost("no reference", 0, Double.NaN, 0.1)
                        .text();
        assertThat(text.lines().map(line -> line.strip().replaceAll(" +", " ")))
                .containsExactly(
                        "title",
                        "plinth etcd ratio target",
                        "kept 2 50 0.040 at most 2: met",
                        "exceeded 2.500 at most 2: MISSED",
                        "no figure at most 2: not measured",
                        "low ratio 5 50 0.100 ratio at most 0.1: met",
                        "high ratio 0.050 0.250 0.200 ratio at most 0.1: MISSED",
                        "no reference 0 ratio at most 0.1: not measured");
    }
}
