package dev.plinth.tools.keyspace;

import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.plinth.cli.ToolFailure;
import dev.plinth.keyspaces.admin.KeyspaceEntry;
import dev.plinth.keyspaces.admin.Lookup;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.keyspaces.admin.MemberReport.Detail;
import dev.plinth.keyspaces.admin.ReplicaReport;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.diagnostics.Amounts;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.diagnostics.Layout;
import dev.plinth.tools.print.Table;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs {@code plinth ctl keyspace list}, which prints the keyspaces with their settings, and {@code
 * keyspace status}, which asks all members how the keyspaces are doing.
 */
record Overview(Invocation invocation, MemberConnections connections, Layout layout) {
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
        if (layout == Layout.JSON) {
            invocation
                    .console()
                    .println(
                            Layout.json(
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
                            : entry.isMissing() ? Keyspace.MISSING : word(entry.state());
            rows.add(
                    row(
                            entry.name(),
                            entry.id(),
                            entry.address(),
                            size(entry.quotaBytes()),
                            state));
        }
        draw(List.of("NAME", "ID", "PORT", "SERVER NAMES", "CLIENT NAMES", "QUOTA", "STATE"), rows);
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
        JsonObject json = JsonParser.parseString(Layout.json(entry)).getAsJsonObject();
        json.remove("isMissing");
        if (entry.isMissing()) {
            json.addProperty("state", Keyspace.MISSING.toUpperCase(Locale.ROOT));
        }
        return json;
    }

    private static List<String> row(
            String name, String id, Address address, String quota, String state) {
        return List.of(
                name,
                id,
                address.port() == 0 ? NONE : String.valueOf(address.port()),
                joined(address.serverNames()),
                joined(address.clientNames()),
                quota,
                state);
    }

    private void warnIfStale(MemberReport report) {
        if (!report.isCurrent()) {
            invocation.warn(
                    "the main store has no quorum, so the list of keyspaces may be out of date");
        }
    }

    void status() throws CallFailure, RefusedException, ToolFailure {
        String name = invocation.name();
        if (name.equals(Catalog.MAIN)) {
            throw ToolFailure.error("for the main store, see plinth ctl doctor or endpoint status");
        }
        // With PROOF, each replica first tries a linearizable read. An empty name means all
        // keyspaces.
        MemberConnections.Survey<MemberReport> survey =
                connections.reports(new MemberReport.Request(name, Detail.PROOF));
        MemberReport best =
                MemberConnections.preferConfirmed(
                        survey.responses().values().stream()
                                .map(MemberConnections.Response::document)
                                .toList());
        warnIfStale(best);
        if (!name.isEmpty()) {
            // This throws if the keyspace does not exist, or is deleted.
            var _ = Lookup.live(best.keyspaces(), name, /* id= */ "");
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
        List<KeyspaceStatus> all =
                best.keyspaces().stream()
                        .filter(entry -> !entry.isDeleted())
                        .map(entry ->
                                KeyspaceStatus.of(
                                        entry,
                                        survey,
                                        byKeyspace.getOrDefault(entry.id(), Map.of())))
                        .toList();
        if (layout == Layout.JSON) {
            invocation.console().println(Layout.json(new Statuses(all)));
        } else if (name.isEmpty()) {
            printSummary(all);
        } else {
            all.forEach(this::printDetails);
        }
        if (all.stream().anyMatch(status -> status.health() != KeyspaceStatus.Health.HEALTHY)) {
            throw ToolFailure.silent(ToolFailure.ERROR);
        }
    }

    private void printSummary(List<KeyspaceStatus> all) {
        draw(
                List.of("NAME", "HEALTH", "LEADER", "REVISION", "SIZE", "QUOTA"),
                all.stream().map(Overview::summary).toList());
        // Group the keyspaces by problem, so that a member that is down gets only one line.
        Map<String, List<String>> affected = new LinkedHashMap<>();
        for (KeyspaceStatus status : all) {
            for (String problem : status.problems()) {
                affected.computeIfAbsent(problem, _ -> new ArrayList<>())
                        .add(status.keyspace().name());
            }
        }
        affected.forEach((problem, names) ->
                println(
                        (names.size() > NAMES_PER_PROBLEM_MAX
                                        ? names.size() + " keyspaces"
                                        : String.join(", ", names))
                                + ": "
                                + problem));
    }

    private static List<String> summary(KeyspaceStatus status) {
        boolean isRunning = status.replicas().anyMatch(ReplicaReport::isRunning);
        return List.of(
                status.keyspace().name(),
                word(status.health()),
                joined(
                        status.members().stream()
                                .filter(on ->
                                        on.replica() != null
                                                && on.replica().role() == ReplicaReport.Role.LEADER)
                                .map(KeyspaceStatus.OnMember::name)
                                .toList()),
                isRunning ? String.valueOf(highest(status, ReplicaReport::revision)) : NONE,
                isRunning ? size(highest(status, ReplicaReport::sizeBytes)) : NONE,
                size(status.keyspace().quotaBytes()));
    }

    private static long highest(KeyspaceStatus status, ToLongFunction<ReplicaReport> figure) {
        return status.replicas().mapToLong(figure).max().orElse(0);
    }

    private void printDetails(KeyspaceStatus status) {
        KeyspaceEntry entry = status.keyspace();
        println(
                "Keyspace %s (%s) is %s."
                        .formatted(entry.name(), entry.id(), word(status.health())));
        draw(
                List.of("MEMBER", "REPLICA", "ROLE", "REVISION", "SIZE", "QUOTA", "ALARMS"),
                status.members().stream().map(Overview::details).toList());
        status.problems().forEach(this::println);
    }

    private static List<String> details(KeyspaceStatus.OnMember member) {
        ReplicaReport replica = member.replica();
        if (replica == null || !replica.isRunning()) {
            String role = replica == null ? "unknown" : word(replica.role());
            return List.of(member.name(), NONE, role, NONE, NONE, NONE, NONE);
        }
        return List.of(
                member.name(),
                replica.id(),
                word(replica.role()),
                String.valueOf(replica.revision()),
                size(replica.sizeBytes()),
                size(replica.quotaBytes()),
                joined(replica.alarms()));
    }

    private void draw(List<String> headers, List<List<String>> cells) {
        List<List<String>> rows =
                cells.stream().map(row -> row.stream().map(Layout::safe).toList()).toList();
        if (layout == Layout.TABLE) {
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
        invocation.console().println(Layout.safe(text));
    }

    private static String word(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT);
    }

    private static String size(long bytes) {
        return bytes <= 0 ? NONE : Amounts.bytes((double) bytes);
    }

    private static String joined(List<String> names) {
        return names.isEmpty() ? NONE : String.join(",", names);
    }
}
