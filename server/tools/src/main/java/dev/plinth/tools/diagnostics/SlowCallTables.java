package dev.plinth.tools.diagnostics;

import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.server.diagnostics.Amounts;
import dev.plinth.server.diagnostics.Diagnosis;
import dev.plinth.server.diagnostics.MemberFindings;
import dev.plinth.server.diagnostics.latency.SlowCallReport;
import dev.plinth.server.diagnostics.latency.SlowCallReport.Overlap;
import dev.plinth.server.diagnostics.latency.SlowCallReport.Row;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The output of {@code plinth ctl doctor --slow-calls}. For each member, one table shows the causes
 * of its slowest calls, and another the background activities that overlapped those calls.
 *
 * @param members the examined members
 * @param missing for each member or endpoint that could not be examined, the reason
 */
record SlowCallTables(List<MemberSlowCalls> members, List<String> missing) {
    /**
     * The report of one member.
     *
     * @param slowCalls null if the member keeps no record of slow calls
     */
    record MemberSlowCalls(String name, String id, @Nullable SlowCallReport slowCalls) {}

    /**
     * Explains the tables. An activity is a likely cause if its share of the slow calls far exceeds
     * its share of the time. A star marks an activity whose time is known only to the second.
     */
    private static final String LEGEND =
            """
            Times are medians. An overlap is no proof: suspect what meets far more of the slow calls than of all time.
            * is only known to have happened in the same second.
            """;

    static SlowCallTables of(
            List<Member> members,
            Collection<MemberFindings> examined,
            List<Diagnosis> unexaminedWarnings) {
        return new SlowCallTables(
                examined.stream()
                        .map(memberFindings ->
                                new MemberSlowCalls(
                                        ClusterFindings.memberName(
                                                memberFindings.member(), members),
                                        memberFindings.member(),
                                        memberFindings.slowCalls()))
                        .sorted(Comparator.comparing(MemberSlowCalls::name))
                        .toList(),
                unexaminedWarnings.stream().map(Diagnosis::text).toList());
    }

    String text(ResultFormat layout) {
        StringBuilder text = new StringBuilder();
        boolean hasTable = false;
        for (MemberSlowCalls member : members) {
            SlowCallReport report = member.slowCalls();
            text.append(ResultFormat.keepEscaped(member.name()))
                    .append(": ")
                    .append(summary(report))
                    .append('\n');
            if (report != null && !report.causes().isEmpty()) {
                hasTable = true;
                text.append(tables(report, layout)).append('\n');
            }
        }
        missing.forEach(reason -> text.append(ResultFormat.keepEscaped(reason)).append('\n'));
        return text + (hasTable ? LEGEND : "");
    }

    private static String summary(@Nullable SlowCallReport report) {
        if (report == null) {
            return "no record of slow calls: keyspaces keep none, and that of the main store needs a direct connection to Plinth 0.4.0 or later";
        }
        String period = " in the last " + Amounts.seconds((double) report.seconds());
        if (report.calls() == 0) {
            return "no reads or writes" + period;
        }
        return "%s reads and writes%s, p50 %s, p99 %s, longest %s; examined %s of the slowest 1 %%"
                .formatted(
                        Amounts.count((double) report.calls()),
                        period,
                        formatMillis(report.p50Millis()),
                        formatMillis(report.p99Millis()),
                        formatMillis(report.longestMillis()),
                        Amounts.count(report.examined()));
    }

    private static String tables(SlowCallReport report, ResultFormat layout) {
        String causes =
                layout.draw(
                        List.of("SHARE", "CALL", "OF THAT", "CAUSE (MEANWHILE)"),
                        report.causes().stream().map(SlowCallTables::cells).toList());
        if (report.overlaps().isEmpty()) {
            return causes;
        }
        return causes
                + layout.draw(
                        List.of("SLOW CALLS", "ALL TIME", "PER SECOND", "MEANWHILE"),
                        report.overlaps().stream().map(SlowCallTables::cells).toList());
    }

    private static List<String> cells(Row row) {
        String concurrentActivities =
                row.meanwhile().stream()
                        .map(part -> part.activity() + " " + Amounts.percent(part.share()))
                        .collect(Collectors.joining(", "));
        return List.of(
                Amounts.percent(row.share()),
                formatMillis(row.callMillis()),
                formatMillis(row.causeMillis()),
                ResultFormat.keepEscaped(
                        row.cause()
                                + (concurrentActivities.isEmpty()
                                        ? ""
                                        : " (" + concurrentActivities + ")")));
    }

    private static List<String> cells(Overlap row) {
        return List.of(
                Amounts.percent(row.share()),
                Amounts.percent(row.shareOfTime()),
                formatMillis(row.millisPerSecond()),
                ResultFormat.keepEscaped(row.activity()) + (row.isSampled() ? " *" : ""));
    }

    private static String formatMillis(double millis) {
        return Amounts.seconds(millis / 1000);
    }
}
