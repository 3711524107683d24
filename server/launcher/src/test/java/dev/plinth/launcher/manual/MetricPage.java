package dev.plinth.launcher.manual;

import static dev.plinth.launcher.manual.Page.code;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.harness.Checkout;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * All metrics. They are read from the places that register them, because no single member has all
 * of them. {@code DocumentCommandsIT} compares the page with a running member.
 */
final class MetricPage {
    private static final Pattern REGISTERED =
            Pattern.compile(
                    "\\.(counter|gauge|histogram|info)s?\\(\\s*\"(\\w+)\",\\s*\"((?:[^\"\\\\]|\\\\.)*+)\""
                            + "((?:,\\s*(?:List\\.of\\()?\"\\w+\")*)");
    private static final Pattern OWN_NAME = Pattern.compile("\"((?:plinth|jvm)_\\w+)\"");
    private static final Pattern LABEL = Pattern.compile("\"(\\w+)\"");

    private static final Pattern CONSTANT = Pattern.compile("String ([A-Z_]+) = (\"\\w+\");");

    private record Metric(String type, List<String> labels, String help) {}

    private MetricPage() {}

    static String text() throws IOException {
        Map<String, Metric> metrics = registered();
        Page page = new Page("Metrics");
        page.paragraph(
                """
                A member serves these at `/metrics`. Those of a feature, such as the backup, exist only while it is on, and
                those with labels only once they have a value. [Monitoring](../operate/monitoring.md) says which ones to watch.
                """);
        page.heading("Metrics that only Plinth has").table("metric", "type", "labels", "meaning");
        metrics.forEach((name, metric) -> {
            if (OWN_NAME.matcher('"' + name + '"').matches()) {
                page.row(code(name), metric.type(), code(metric.labels()), metric.help());
            }
        });
        page.heading("Metrics of etcd 3.7");
        page.paragraph(
                "They have etcd's meaning, types, labels and buckets. A member that runs as 3.5 also has `etcd_debugging_mvcc_range_total`.");
        page.table("metric", "type", "labels");
        for (String[] row : Checkout.surface("metrics.tsv")) {
            page.row(
                    code(row[0]),
                    row[1],
                    row[2].equals("-") ? "" : code(List.of(row[2].split(" "))));
        }
        return page.toString();
    }

    /** Replaces the constants among arguments by their values, since some labels are constants. */
    private static String withConstants(String code) {
        String replaced = code;
        for (MatchResult constant : CONSTANT.matcher(code).results().toList()) {
            replaced =
                    replaced.replace(" " + constant.group(1) + ",", " " + constant.group(2) + ",");
        }
        return replaced;
    }

    private static Map<String, Metric> registered() throws IOException {
        Map<String, Metric> metrics = new TreeMap<>();
        Set<String> named = new TreeSet<>();
        for (Path file : Checkout.files("server/.*/src/main/.*\\.java")) {
            String code = withConstants(Checkout.code(file));
            OWN_NAME.matcher(code).results().forEach(name -> named.add(name.group(1)));
            Matcher call = REGISTERED.matcher(code);
            while (call.find()) {
                metrics.put(
                        call.group(2),
                        new Metric(
                                call.group(1).replace("info", "gauge"),
                                LABEL.matcher(call.group(4))
                                        .results()
                                        .map(label -> label.group(1))
                                        .toList(),
                                call.group(3).replace("\\", "")));
            }
        }
        assertThat(metrics.keySet())
                .as("metrics that are registered with a literal name and help text")
                .containsAll(named);
        return metrics;
    }
}
