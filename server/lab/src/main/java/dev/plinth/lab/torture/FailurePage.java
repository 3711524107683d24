package dev.plinth.lab.torture;

import dev.plinth.lab.torture.availability.Availability;
import dev.plinth.lab.torture.availability.Outages;
import dev.plinth.lab.torture.faults.FaultLog.Disturbance;
import dev.plinth.lab.torture.history.Operation;
import dev.plinth.lab.torture.history.Violation;
import dev.plinth.report.HtmlPage;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/**
 * The HTML report of a round of {@code plinth torture} in which a member broke one of etcd's
 * promises. It shows the faults, the availability, and each violation with the calls around it.
 *
 * @param command the command line that repeats the same faults
 * @param members the members' names, in the order of the timeline's rows
 */
record FailurePage(TortureRound.Result result, String command, List<String> members) {
    /** How many violations get a timeline of their own. */
    private static final int VIOLATIONS_DRAWN_MAX = 10;

    private static final int CALLS_DRAWN_MAX = 3_000;

    // A violation's timeline shows this much time before and after the violation.
    private static final long SHOWN_BEFORE_NANOS = 3_000_000_000L;

    private static final long SHOWN_AFTER_NANOS = 500_000_000L;

    String html() {
        RoundPlan plan = result.plan();
        StringBuilder body = new StringBuilder();
        body.append("<p>Traffic: ")
                .append(plan.trafficKind().cliName())
                .append("; ")
                .append(HtmlPage.escape(plan.limits().toString()))
                .append(".</p>\n<p>The same faults again: <code>")
                .append(HtmlPage.escape(command))
                .append("</code></p>\n<div class=\"tiles\">\n");
        appendTile(body, "violations", result.violations().count());
        appendTile(body, "calls", result.operations().size());
        appendTile(body, "revisions", result.revisions());
        appendTile(body, "faults", result.disturbances().size());
        body.append("</div>\n<h2>Faults</h2>\n");
        long end =
                result.operations().stream()
                        .mapToLong(Operation::end)
                        .max()
                        .orElse(SHOWN_BEFORE_NANOS);
        body.append(new TimelineChart(0, end).addMemberRows(members, result.disturbances()).svg());
        appendFaults(body);
        appendAvailability(body);
        body.append("<h2>Violations</h2>\n");
        // Only the first violations are kept.
        List<Violation> listed = result.violations().kept();
        for (int i = 0; i < listed.size(); i++) {
            appendViolation(body, listed.get(i), i < VIOLATIONS_DRAWN_MAX);
        }
        return HtmlPage.of(
                String.format(
                        Locale.ROOT,
                        "plinth torture: round %d, %d members",
                        plan.number(),
                        plan.members()),
                body.toString());
    }

    private static void appendTile(StringBuilder body, String label, long value) {
        body.append(HtmlPage.tile(String.format(Locale.ROOT, "%,d", value), label));
    }

    private void appendFaults(StringBuilder body) {
        body.append("<table>\n<tr><th>from</th><th>to</th><th>what</th></tr>\n");
        for (Disturbance each : result.disturbances()) {
            body.append(
                    String.format(
                            Locale.ROOT,
                            "<tr><td class=\"n\">%.3f s</td><td class=\"n\">%.3f s</td><td>%s</td></tr>%n",
                            each.begin() / 1e9,
                            each.end() / 1e9,
                            HtmlPage.escape(each.description())));
        }
        body.append("</table>\n");
    }

    private void appendAvailability(StringBuilder body) {
        Availability availability = new Availability().add(result.probes(), result.connectivity());
        body.append("<h2>Availability</h2>\n<p>")
                .append(HtmlPage.escape(availability.summary()))
                .append("</p>\n<table>\n<tr><th>")
                .append(String.join("</th><th>", Availability.HEADINGS))
                .append("</th></tr>\n");
        for (List<String> row : availability.rows()) {
            body.append("<tr><td>")
                    .append(String.join("</td><td class=\"n\">", row))
                    .append("</td></tr>\n");
        }
        body.append("</table>\n<ul>\n");
        for (String line : Outages.describe(result.probes(), result.connectivity())) {
            body.append("<li>").append(HtmlPage.escape(line)).append("</li>\n");
        }
        body.append("</ul>\n");
    }

    private void appendViolation(StringBuilder body, Violation violation, boolean isDrawn) {
        body.append(
                String.format(
                        Locale.ROOT,
                        "<h3>%.3f s: %s</h3>%n<p>%s</p>%n",
                        violation.timeNanos() / 1e9,
                        HtmlPage.escape(violation.promise()),
                        HtmlPage.escape(violation.text()).replace("\n", "<br>")));
        if (!violation.operations().isEmpty()) {
            body.append("<ul>\n");
            violation
                    .operations()
                    .forEach(each ->
                            body.append("<li>")
                                    .append(HtmlPage.escape(each.toString()))
                                    .append("</li>\n"));
            body.append("</ul>\n");
        }
        if (isDrawn) {
            body.append(timelineAround(violation));
        }
    }

    /** Draws the seconds around the violation, with the calls that ended closest to it. */
    private String timelineAround(Violation violation) {
        Set<Operation> marked = new HashSet<>(violation.operations());
        long end = violation.timeNanos() + SHOWN_AFTER_NANOS;
        long begin = Math.max(0, violation.timeNanos() - SHOWN_BEFORE_NANOS);
        List<Operation> near =
                result.operations().stream()
                        .filter(each -> each.end() >= begin && each.begin() <= end)
                        .sorted(
                                Comparator.comparingLong(
                                        each -> Math.abs(each.end() - violation.timeNanos())))
                        .limit(CALLS_DRAWN_MAX)
                        .toList();
        return new TimelineChart(begin, end)
                .addMemberRows(members, result.disturbances())
                .addClientRows(near, marked)
                .svg();
    }
}
