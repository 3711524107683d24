package dev.plinth.tools.keyspace;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.plinth.cli.ToolFailure;
import dev.plinth.keyspaces.admin.KeyspaceEntry;
import dev.plinth.keyspaces.admin.KeyspaceLookup;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.keyspaces.admin.MemberReport.Detail;
import dev.plinth.keyspaces.admin.ReplicaReport;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.diagnostics.Amounts;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.diagnostics.ResultFormat;
import dev.plinth.tools.print.Table;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs {@code plinth ctl keyspace list}, which prints the keyspaces with their settings, and {@code
 * keyspace status}, which asks all members how the keyspaces are doing.
 */
record Overview(Invocation invocation, MemberConnections connections, ResultFormat layout) {
    private static final String NONE = "-";
    private static final int NAMES_PER_PROBLEM_MAX = 5;

    /** The JSON output of {@code keyspace list}. */
    private record Listing(
            List<JsonObject> keyspaces, Address main, MemberReport.@Nullable Access access) {}

    /** The JSON output of {@code keyspace status}. */
    private record Statuses(List<KeyspaceStatus> keyspaces) {}

    void list() throws CallFailure {
        MemberReport report =
                connections
                        .preferredReport(
                                new MemberReport.Request(/* keyspace= */ "", Detail.CATALOG))
                        .document();
        warnIfStale(report);
        List<KeyspaceEntry> shown =
                report.keyspaces().stream()
                        .filter(entry -> !entry.isDeleted() || invocation.flags().isOn("deleted"))
                        .toList();
        if (layout == ResultFormat.JSON) {
            invocation
                    .console()
                    .println(
                            ResultFormat.json(
                                    new Listing(
                                            shown.stream().map(Overview::json).toList(),
                                            report.main(),
                                            report.access())));
            return;
        }
        List<List<String>> rows = new ArrayList<>();
        if (!report.main().equals(Address.NONE)) {
            rows.add(row(Catalog.MAIN, NONE, report.main(), NONE, "the main store"));
        }
        for (KeyspaceEntry entry : shown) {
            String state =
                    entry.isDeleted()
                            ? "deleted, kept until " + entry.keptUntil()
                            : entry.isMissing() ? Keyspace.MISSING : lowerCaseName(entry.state());
            rows.add(
                    row(
                            entry.name(),
                            entry.id(),
                            entry.address(),
                            sizeText(entry.quotaBytes()),
                            state));
        }
        printTable(
                List.of("NAME", "ID", "PORT", "SERVER NAMES", "CLIENT NAMES", "QUOTA", "STATE"),
                rows);
        MemberReport.Access access = report.access();
        if (access != null
                && !access.mainAdmitsOnlyListed()
                && !report.main().clientNames().isEmpty()) {
            invocation.warn(
                    "the main store also admits clients that it does not list; plinth ctl keyspace"
                            + " update main --admit listed ends that");
        }
    }

    /**
     * Converts a keyspace to JSON. A keyspace that was not restored with the main store gets the
     * state MISSING, so that a script which waits for ACTIVE does not take it for usable.
     */
    private static JsonObject json(KeyspaceEntry entry) {
        JsonObject json = JsonParser.parseString(ResultFormat.json(entry)).getAsJsonObject();
        json.remove("isMissing");
        if (entry.isMissing()) {
            json.addProperty("state", Keyspace.MISSING.toUpperCase(Locale.ROOT));
        }
        return json;
    }

    private static List<String> row(
            String name, String id, Address address, String quota, String state) {
        return List.of(
                cell(name),
                cell(id),
                address.port() == 0 ? NONE : String.valueOf(address.port()),
                joined(address.serverNames()),
                joined(address.clientNames()),
                quota,
                cell(state));
    }

    private void warnIfStale(MemberReport report) {
        if (!report.isCurrent()) {
            invocation.warn(
                    "the main store has no quorum, so the list of keyspaces may be out of date");
        }
    }

    void status() throws CallFailure, RefusedException, ToolFailure {
        String name = invocation.keyspaceName();
        if (name.equals(Catalog.MAIN)) {
            throw ToolFailure.error("for the main store, see plinth ctl doctor or endpoint status");
        }
        // Detail.PROOF makes each replica try a linearizable read before it reports. An empty name
        // means all keyspaces.
        MemberConnections.Survey<MemberReport> survey =
                connections.collectReports(new MemberReport.Request(name, Detail.PROOF));
        MemberReport best =
                MemberConnections.bestReport(
                        survey.responses().values().stream()
                                .map(MemberConnections.Response::document)
                                .toList());
        warnIfStale(best);
        if (!name.isEmpty()) {
            // This throws if the keyspace does not exist, or is deleted.
            var _ = KeyspaceLookup.findLive(best.keyspaces(), name, /* id= */ "");
        }
        Map<String, Map<String, ReplicaReport>> byKeyspace = new HashMap<>();
        survey.responses()
                .forEach((member, response) -> {
                    for (ReplicaReport replica : response.document().replicas()) {
                        byKeyspace
                                .computeIfAbsent(replica.keyspaceId(), _ -> new HashMap<>())
                                .put(member, replica);
                    }
                });
        List<KeyspaceStatus> statuses =
                best.keyspaces().stream()
                        .filter(entry -> !entry.isDeleted())
                        .map(entry ->
                                KeyspaceStatus.of(
                                        entry,
                                        survey,
                                        byKeyspace.getOrDefault(entry.id(), Map.of())))
                        .toList();
        if (layout == ResultFormat.JSON) {
            invocation.console().println(ResultFormat.json(new Statuses(statuses)));
        } else if (name.isEmpty()) {
            printSummary(statuses);
        } else {
            statuses.forEach(this::printDetails);
        }
        if (statuses.stream()
                .anyMatch(status -> status.health() != KeyspaceStatus.Health.HEALTHY)) {
            throw ToolFailure.silent(ToolFailure.ERROR);
        }
    }

    private void printSummary(List<KeyspaceStatus> statuses) {
        printTable(
                List.of("NAME", "HEALTH", "LEADER", "REVISION", "SIZE", "QUOTA"),
                statuses.stream().map(Overview::summaryRow).toList());
        // Group the keyspaces by problem, so that a member that is down gets only one line.
        Map<String, List<String>> keyspacesByProblem = new LinkedHashMap<>();
        for (KeyspaceStatus status : statuses) {
            for (String problem : status.problems()) {
                keyspacesByProblem
                        .computeIfAbsent(problem, _ -> new ArrayList<>())
                        .add(status.keyspace().name());
            }
        }
        keyspacesByProblem.forEach((problem, names) ->
                println(
                        (names.size() > NAMES_PER_PROBLEM_MAX
                                        ? names.size() + " keyspaces"
                                        : String.join(", ", names))
                                + ": "
                                + problem));
    }

    private static List<String> summaryRow(KeyspaceStatus status) {
        boolean isRunning = status.replicas().anyMatch(ReplicaReport::isRunning);
        return List.of(
                cell(status.keyspace().name()),
                lowerCaseName(status.health()),
                joined(
                        status.members().stream()
                                .filter(member ->
                                        member.replica() != null
                                                && member.replica().role()
                                                        == ReplicaReport.Role.LEADER)
                                .map(KeyspaceStatus.MemberReplica::name)
                                .toList()),
                isRunning ? String.valueOf(highest(status, ReplicaReport::revision)) : NONE,
                isRunning ? sizeText(highest(status, ReplicaReport::sizeBytes)) : NONE,
                sizeText(status.keyspace().quotaBytes()));
    }

    private static long highest(KeyspaceStatus status, ToLongFunction<ReplicaReport> metric) {
        return status.replicas().mapToLong(metric).max().orElse(0);
    }

    private void printDetails(KeyspaceStatus status) {
        KeyspaceEntry entry = status.keyspace();
        println(
                "Keyspace %s (%s) is %s."
                        .formatted(entry.name(), entry.id(), lowerCaseName(status.health())));
        printTable(
                List.of("MEMBER", "REPLICA", "ROLE", "REVISION", "SIZE", "QUOTA", "ALARMS"),
                status.members().stream().map(Overview::memberRow).toList());
        status.problems().forEach(this::println);
    }

    private static List<String> memberRow(KeyspaceStatus.MemberReplica member) {
        ReplicaReport replica = member.replica();
        if (replica == null || !replica.isRunning()) {
            String role = replica == null ? "unknown" : lowerCaseName(replica.role());
            return List.of(cell(member.name()), NONE, role, NONE, NONE, NONE, NONE);
        }
        return List.of(
                cell(member.name()),
                cell(replica.id()),
                lowerCaseName(replica.role()),
                String.valueOf(replica.revision()),
                sizeText(replica.sizeBytes()),
                sizeText(replica.quotaBytes()),
                joined(replica.alarms()));
    }

    /** Prints a table. Each cell with a name must come from {@link #cell} or {@link #joined}. */
    private void printTable(List<String> headers, List<List<String>> rows) {
        if (layout == ResultFormat.TABLE) {
            invocation.console().print(Table.draw(headers, rows));
            return;
        }
        List<List<String>> all = Stream.concat(Stream.of(headers), rows.stream()).toList();
        int[] widths = new int[headers.size()];
        for (List<String> row : all) {
            for (int column = 0; column < widths.length; column++) {
                widths[column] = Math.max(widths[column], row.get(column).length());
            }
        }
        for (List<String> row : all) {
            StringBuilder line = new StringBuilder();
            for (int column = 0; column < widths.length; column++) {
                line.append(row.get(column))
                        .repeat(' ', widths[column] - row.get(column).length() + 2);
            }
            invocation.console().println(line.toString().stripTrailing());
        }
    }

    private void println(String text) {
        invocation.console().println(ResultFormat.escape(text));
    }

    private static String lowerCaseName(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT);
    }

    private static String sizeText(long bytes) {
        return bytes <= 0 ? NONE : Amounts.bytes((double) bytes);
    }

    private static String cell(String name) {
        return name.equals(NONE) ? "\\x2d" : ResultFormat.showEnds(ResultFormat.escape(name));
    }

    /** Joins names with commas. A name from a certificate may itself contain one. */
    static String joined(List<String> names) {
        return names.isEmpty()
                ? NONE
                : names.stream()
                        .map(name -> cell(name).replace(",", "\\x2c"))
                        .collect(Collectors.joining(","));
    }
}
