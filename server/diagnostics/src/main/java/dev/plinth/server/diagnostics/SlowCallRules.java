package dev.plinth.server.diagnostics;

import dev.plinth.server.diagnostics.Diagnosis.Severity;
import dev.plinth.server.diagnostics.latency.SlowCallReport;
import dev.plinth.server.diagnostics.latency.SlowCallReport.Row;
import java.util.stream.Collectors;

/**
 * The check of {@code plinth ctl doctor} that names the causes of slow calls. Its finding is only a
 * note, since a call may be slow just because its client has asked for a lot of data.
 */
final class SlowCallRules {
    private static final String TOPIC = "slow calls";
    private static final double SLOW_MILLIS = 50;

    /** With fewer calls, there is no slowest 1 % to report. */
    private static final int CALLS_MIN = 100;

    private static final int CAUSES_MAX = 2;

    private SlowCallRules() {}

    static void apply(RuleEvaluation evaluation, SlowCallReport report) {
        if (report.calls() < CALLS_MIN) {
            return;
        }
        String text =
                "p99 %s in the last %s"
                        .formatted(
                                Amounts.seconds(report.p99Millis() / 1000),
                                Amounts.seconds((double) report.seconds()));
        if (report.p99Millis() >= SLOW_MILLIS && !report.causes().isEmpty()) {
            evaluation.addFinding(
                    Severity.NOTE,
                    TOPIC,
                    report.causes().stream()
                            .limit(CAUSES_MAX)
                            .map(SlowCallRules::describe)
                            .collect(Collectors.joining(", ", text + "; the slowest: ", "")),
                    report.causes().getFirst().remedy()
                            + " plinth ctl doctor --slow-calls has the details.");
        }
        evaluation.addOkIfNoFinding(TOPIC, text, report.p99Millis());
    }

    private static String describe(Row row) {
        return row.cause() + " (" + Amounts.percent(row.share()) + ")";
    }
}
