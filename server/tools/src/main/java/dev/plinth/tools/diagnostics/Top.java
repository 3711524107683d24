package dev.plinth.tools.diagnostics;

import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.diagnostics.Amounts;
import dev.plinth.server.diagnostics.InsightRequest;
import dev.plinth.server.diagnostics.TrafficReport;
import dev.plinth.server.diagnostics.TrafficRow;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.EtcdClient;
import io.grpc.Deadline;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Runs {@code plinth ctl top}, which shows the users, addresses and key prefixes that cause the
 * load. All endpoints count their calls during the same interval, and this class adds up their
 * reports. It gets them from Plinth's own gRPC service, Insight ({@link InsightCalls}).
 *
 * <p>A row's <em>share</em> is the largest of its fractions of all calls, received bytes, sent
 * bytes and time.
 */
public final class Top {
    private static final String CLEAR_SCREEN = "\033[H\033[J";

    /**
     * The least number of rows to ask each member for. It is more than are usually shown, because a
     * user, address or prefix may rank high on one member and low on another. Its total would miss
     * the load on a member that left out its row.
     */
    private static final int REQUESTED_ROWS_MIN = 100;

    /**
     * Extra time for a response. Operators often run {@code top} when a member is overloaded and
     * responds late.
     */
    private static final long OVERLOAD_GRACE_MILLIS = 25_000;

    /** The values of {@code --sort}. */
    private enum Order {
        SHARE,
        CALLS,
        IN,
        OUT,
        BYTES,
        TIME,
        WATCHERS;

        long sortKey(TrafficRow row) {
            return switch (this) {
                case SHARE -> 0; // keeps the order, because reports are already sorted by share
                case CALLS -> row.calls();
                case IN -> row.receivedBytes();
                case OUT -> row.sentBytes();
                case BYTES -> row.bytes();
                case TIME -> row.nanos();
                case WATCHERS -> row.watchers();
            };
        }
    }

    /**
     * An endpoint's report. If that is null, {@code failure} says why; otherwise {@code failure} is
     * ignored.
     */
    private record Outcome(@Nullable TrafficReport report, String failure) {}

    private final ParsedFlags flags;
    private final Console console;
    private final ResultFormat layout;
    private final Order order;

    /** How many intervals to print; 0 for no limit. */
    private final int intervals;

    private final int rowsShown;
    private final InsightRequest request;

    /** Tells the user that the output leaves out the keyspaces, if the cluster has any. */
    private final MainStoreNote mainStoreNote = new MainStoreNote();

    private final Map<String, EtcdClient> clients = new ConcurrentHashMap<>();

    /** Checks the flags. */
    public Top(ParsedFlags flags, Console console) throws ToolFailure, CommandFailure {
        this.flags = flags;
        this.console = console;
        this.layout = ResultFormat.of(flags);
        this.order =
                flags.choice("sort", Order.values(), one -> one.name().toLowerCase(Locale.ROOT));
        this.intervals = flags.count("count", /* min= */ 0);
        long millis = TimeUnit.NANOSECONDS.toMillis(flags.nanos("interval"));
        if (millis < InsightRequest.MILLIS_MIN || millis > InsightRequest.MILLIS_MAX) {
            throw new CommandFailure("--interval must be between 100ms and 1m");
        }
        InsightRequest userRequest = MemberRequests.insightRequest(flags, (int) millis);
        this.rowsShown = userRequest.limit();
        this.request =
                new InsightRequest(
                        userRequest.prefix(),
                        userRequest.depth(),
                        Math.max(rowsShown, REQUESTED_ROWS_MIN),
                        userRequest.millis());
    }

    /**
     * Prints a report after each interval, until {@code --count} is reached or no endpoint
     * responds.
     */
    public void run(ClientSettings settings) throws ToolFailure {
        List<String> endpoints = settings.endpoints().stream().distinct().toList();
        try {
            for (int done = 0; intervals == 0 || done < intervals; done++) {
                show(
                        MemberRequests.inParallel(
                                endpoints, endpoint -> fetchReport(settings, endpoint)));
            }
        } finally {
            clients.values().forEach(EtcdClient::close);
        }
    }

    /** Gets the report of one endpoint, which responds when it has measured for one interval. */
    private Outcome fetchReport(ClientSettings settings, String endpoint) {
        try {
            EtcdClient client = clients.get(endpoint);
            if (client == null) {
                client = EtcdClient.connect(settings.withEndpoints(List.of(endpoint)));
                clients.put(endpoint, client);
                // Begin with a call that has a short deadline, so that an endpoint that is down
                // does not hold up the others for long. The call also tells whether there are
                // keyspaces.
                var _ = mainStoreNote.recordKeyspaceCount(MemberRequests.status(client, flags));
            }
            long extraMillis = flags.isSet("command-timeout") ? 0 : OVERLOAD_GRACE_MILLIS;
            Deadline deadline = MemberRequests.deadline(flags, request.millis() + extraMillis);
            TrafficReport report =
                    MemberRequests.callStore(
                            client,
                            flags,
                            InsightCalls.TOP,
                            request,
                            deadline,
                            TrafficReport.class);
            // The failure text is used only if the report is null, which means that the server does
            // not implement this call.
            return new Outcome(
                    report,
                    endpoint
                            + ": this server does not count its calls; top needs a member that runs Plinth");
        } catch (CallFailure e) {
            EtcdClient failed = clients.remove(endpoint);
            if (failed != null) {
                failed.close();
            }
            return new Outcome(null, endpoint + ": " + e.text());
        }
    }

    private void show(List<Outcome> outcomes) throws ToolFailure {
        TrafficReport sum = null;
        List<String> failures = new ArrayList<>();
        for (Outcome outcome : outcomes) {
            TrafficReport report = outcome.report();
            if (report == null) {
                failures.add(ResultFormat.escape(outcome.failure()));
            } else if (sum == null) {
                sum = report;
            } else if (!sum.members().containsAll(report.members())) {
                // A member with several URLs counts once.
                sum = sum.plus(report);
            }
        }
        if (sum == null) {
            throw ToolFailure.error(String.join("\n", failures));
        }
        TrafficReport shown =
                new TrafficReport(
                        sum.members(),
                        sum.seconds(),
                        sum.sampled(),
                        sum.total(),
                        topRows(sum.users()),
                        topRows(sum.addresses()),
                        topRows(sum.prefixes()));
        if (layout == ResultFormat.JSON) {
            console.println(ResultFormat.json(shown));
        } else {
            boolean redrawsScreen = intervals != 1 && console.isOutputTerminal();
            console.print(
                    (redrawsScreen ? CLEAR_SCREEN : "")
                            + formatReport(shown, layout)
                            + (redrawsScreen || intervals == 1 ? "" : "\n"));
        }
        console.flush();
        failures.forEach(console::error);
        if (!flags.isGiven("keyspace")) {
            mainStoreNote.printIfNeeded(console, MainStoreNote.ADVICE_KEYSPACE_FLAG);
        }
    }

    /** Returns the rows to show, in the order of {@code --sort}. */
    private List<TrafficRow> topRows(List<TrafficRow> all) {
        return all.stream()
                .sorted(Comparator.comparingLong(row -> -order.sortKey(row)))
                .limit(rowsShown)
                .toList();
    }

    static String formatReport(TrafficReport report, ResultFormat layout) {
        TrafficRow total = report.total();
        int members = report.members().size();
        return "%s in %s: %s calls/s, %s/s in, %s/s out, %s watchers%s\n\n"
                        .formatted(
                                members == 1
                                        ? "member "
                                                + ResultFormat.escape(report.members().getFirst())
                                        : members + " members",
                                Amounts.seconds(report.seconds()),
                                rate(total.calls(), report),
                                Amounts.bytes(total.receivedBytes() / report.seconds()),
                                Amounts.bytes(total.sentBytes() / report.seconds()),
                                Amounts.count((double) total.watchers()),
                                report.sampled() ? " (from a sample)" : "")
                + String.join(
                        "\n",
                        table("USER", report.users(), "(no name)", report, layout),
                        table("ADDRESS", report.addresses(), "(unknown)", report, layout),
                        table("PREFIX", report.prefixes(), "(no key)", report, layout));
    }

    private static String table(
            String title,
            List<TrafficRow> shown,
            String labelIfNameless,
            TrafficReport report,
            ResultFormat layout) {
        List<List<String>> lines = new ArrayList<>();
        for (TrafficRow row : shown) {
            lines.add(
                    withWaitColumn(
                            report,
                            waitPerCall(row),
                            List.of(
                                    Amounts.percent(row.largestShareOf(report.total())),
                                    rate(row.calls(), report),
                                    rate(row.failed(), report),
                                    Amounts.bytes(row.receivedBytes() / report.seconds()),
                                    Amounts.bytes(row.sentBytes() / report.seconds()),
                                    row.calls() == 0
                                            ? "-"
                                            : Amounts.seconds(row.nanos() / 1e9 / row.calls()),
                                    Amounts.count((double) row.watchers()),
                                    row.name().isEmpty()
                                            ? labelIfNameless
                                            : ResultFormat.keepEscaped(row.name()))));
        }
        return layout.draw(
                withWaitColumn(
                        report,
                        "WAIT/CALL",
                        List.of(
                                "SHARE",
                                "CALLS/S",
                                "FAILED/S",
                                "IN/S",
                                "OUT/S",
                                "TIME/CALL",
                                "WATCHERS",
                                title)),
                lines);
    }

    /**
     * Inserts the cell for the waiting time before the column of watchers, but only if any call had
     * to wait. The line is the header or a row of the table.
     */
    private static List<String> withWaitColumn(
            TrafficReport report, String cell, List<String> line) {
        List<String> cells = new ArrayList<>(line);
        if (report.total().waitedNanos() > 0) {
            cells.add(cells.size() - 2, cell);
        }
        return cells;
    }

    private static String waitPerCall(TrafficRow row) {
        return row.waitedNanos() == 0
                ? "-"
                : Amounts.seconds(row.waitedNanos() / 1e9 / row.calls());
    }

    /**
     * Formats calls per second. Low rates get a decimal and are at least 0.1, so that a single call
     * does not look like none.
     */
    private static String rate(long calls, TrafficReport report) {
        double rate = calls / report.seconds();
        return calls > 0 && rate < 9.95
                ? String.format(Locale.ROOT, "%.1f", Math.max(0.1, rate))
                : Amounts.count(rate);
    }
}
