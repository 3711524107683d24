package dev.plinth.tools.diagnostics;

import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.diagnostics.Diagnosis;
import dev.plinth.server.diagnostics.Diagnosis.Severity;
import dev.plinth.server.diagnostics.InsightRequest;
import dev.plinth.server.diagnostics.MemberFindings;
import dev.plinth.server.diagnostics.RuleEvaluation;
import dev.plinth.server.diagnostics.latency.SlowCallReport;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.outbound.Endpoint;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.EtcdClient;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Runs {@code plinth ctl doctor}, which looks for problems in a cluster and names a remedy for
 * each. It examines the given endpoints, and then the other members at their client URLs.
 */
public final class Doctor {
    // The exit codes follow the convention of monitoring plugins.
    private static final int EXIT_WARNINGS = 1;
    private static final int EXIT_ERRORS = 2;
    private static final int EXIT_UNKNOWN = 3;

    /** How long members that differ get to catch up, before they are compared again. */
    private static final long PAUSE_NANOS = 700_000_000;

    /** Each message about a failed handshake has one of these parts. */
    private static final Pattern TLS_FAILURE = Pattern.compile("TLS with |tls: |x509: ");

    private final ParsedFlags flags;
    private final Console console;
    private final ClientSettings settings;
    private final ResultFormat layout;
    private final InsightRequest request;

    /** The result of each endpoint that was tried, by its address. */
    private final Map<String, EndpointFindings> resultsByAddress = new LinkedHashMap<>();

    /** The findings of each member that could be examined, by its ID. */
    private final Map<String, MemberFindings> findingsByMemberId = new LinkedHashMap<>();

    /** Checks the flags. */
    public Doctor(ParsedFlags flags, Console console, ClientSettings settings)
            throws ToolFailure, CommandFailure {
        this.flags = flags;
        this.console = console;
        this.settings = settings;
        this.layout = ResultFormat.of(flags);
        long seconds = TimeUnit.NANOSECONDS.toSeconds(flags.nanos("since"));
        if (seconds < SlowCallReport.SECONDS_MIN || seconds > SlowCallReport.SECONDS_MAX) {
            throw new CommandFailure("--since must be between 10s and 10m");
        }
        // The doctor uses only the last field: how far to look back for slow calls.
        this.request =
                new InsightRequest(
                        /* prefix= */ null,
                        /* depth= */ 0,
                        /* limit= */ 0,
                        /* millis= */ 0,
                        (int) seconds);
    }

    /**
     * Prints the findings, and fails if there is a warning or an error. With {@code --slow-calls},
     * this prints the tables of slow calls instead.
     */
    public void run() throws ToolFailure {
        examine(settings.endpoints());
        List<Member> members =
                resultsByAddress.values().stream()
                        .map(EndpointFindings::members)
                        .filter(list -> !list.isEmpty())
                        .findFirst()
                        .orElse(List.of());
        examine(
                unexamined(members)
                        .flatMap(member -> member.getClientURLsList().stream())
                        .toList());
        if (findingsByMemberId.isEmpty()) {
            throw new ToolFailure(
                    EXIT_UNKNOWN,
                    resultsByAddress.values().stream()
                            .map(result ->
                                    ResultFormat.escape(
                                            "cannot examine "
                                                    + result.endpoint()
                                                    + ": "
                                                    + result.failure()))
                            .collect(Collectors.joining("\n")));
        }
        if (flags.isOn("slow-calls")) {
            SlowCallTables tables =
                    SlowCallTables.of(
                            members, findingsByMemberId.values(), unexaminedWarnings(members));
            console.print(
                    layout == ResultFormat.JSON
                            ? ResultFormat.json(tables) + "\n"
                            : tables.text(layout));
            // A finding on this topic shows that the cluster has keyspaces.
            if (findingsByMemberId.values().stream()
                    .flatMap(memberFindings -> memberFindings.findings().stream())
                    .anyMatch(finding -> finding.topic().equals(RuleEvaluation.KEYSPACES_TOPIC))) {
                console.error(
                        "Note: this covers only the main store. Keyspaces keep no record of their slow calls.");
            }
            return;
        }
        List<Diagnosis> outsideFindings = unexaminedWarnings(members);
        if (MemberRequests.keyspace(flags).isEmpty()) {
            outsideFindings.addAll(compareMembers(members));
        }
        ClusterFindings findings = ClusterFindings.of(members, findingsByMemberId, outsideFindings);
        console.print(
                layout == ResultFormat.JSON ? ResultFormat.json(findings) + "\n" : findings.text());
        if (findings.level().compareTo(Severity.WARNING) >= 0) {
            throw ToolFailure.silent(
                    findings.level() == Severity.ERROR ? EXIT_ERRORS : EXIT_WARNINGS);
        }
    }

    /** Compares the voters and the keys of the examined members. */
    private List<Diagnosis> compareMembers(List<Member> members) {
        if (members.isEmpty()) {
            return List.of(
                    Diagnosis.of(
                            Severity.NOTE,
                            "members",
                            "each examined member is a learner, and does not list the others",
                            "Name the client URLs of all members in --endpoints."));
        }
        if (findingsByMemberId.size() < 2) {
            return List.of();
        }
        Map<String, AgreementCalls> calls = new LinkedHashMap<>();
        try {
            for (EndpointFindings result : resultsByAddress.values()) {
                MemberFindings found = result.memberFindings();
                // A hash would wait for a stalled disk.
                if (found != null
                        && !found.hasStalledDisk()
                        && !calls.containsKey(found.member())) {
                    connect(result.endpoint(), found, calls);
                }
            }
            return new Agreement(
                            Map.copyOf(calls),
                            id -> ClusterFindings.memberName(id, members),
                            () -> LockSupport.parkNanos(PAUSE_NANOS))
                    .examine(!flags.isOn("skip-hashes"));
        } finally {
            calls.values().forEach(each -> each.client().close());
        }
    }

    private void connect(
            String endpoint, MemberFindings member, Map<String, AgreementCalls> calls) {
        try {
            EtcdClient client = EtcdClient.connect(settings.withEndpoints(List.of(endpoint)));
            calls.put(member.member(), new AgreementCalls(client, flags, member.isReplica()));
        } catch (CallFailure _) {
            // The member has stopped since it was examined. The others are still compared.
        }
    }

    private static String address(String endpoint) {
        return Endpoint.of(endpoint).address();
    }

    /** Examines the endpoints that have no result yet, in parallel, and records their results. */
    private void examine(List<String> endpoints) {
        List<String> newEndpoints =
                endpoints.stream()
                        .filter(endpoint -> !resultsByAddress.containsKey(address(endpoint)))
                        .toList();
        for (EndpointFindings result :
                MemberRequests.inParallel(
                        newEndpoints,
                        endpoint -> EndpointFindings.examine(endpoint, settings, flags, request))) {
            resultsByAddress.put(address(result.endpoint()), result);
            if (result.memberFindings() != null) {
                findingsByMemberId.putIfAbsent(
                        result.memberFindings().member(), result.memberFindings());
            }
        }
    }

    private Stream<Member> unexamined(List<Member> members) {
        return members.stream()
                .filter(member -> !findingsByMemberId.containsKey(MemberIds.text(member.getID())));
    }

    /** Returns a warning for each member and each endpoint that could not be examined. */
    private List<Diagnosis> unexaminedWarnings(List<Member> members) {
        List<Diagnosis> findings = new ArrayList<>();
        for (Member member : unexamined(members).toList()) {
            String name = ClusterFindings.memberName(MemberIds.text(member.getID()), members);
            if (member.getClientURLsCount() == 0) {
                findings.add(
                        Diagnosis.of(
                                Severity.WARNING,
                                "members",
                                name + " was added, but has never started",
                                "Start it, or remove it with plinth ctl member remove. If it runs, its log says why the others refuse it."));
            } else {
                findings.add(
                        cannotExamineWarning(
                                name + " at ",
                                Objects.requireNonNull(
                                        resultsByAddress.get(address(member.getClientURLs(0))))));
            }
        }
        Set<String> advertised =
                members.stream()
                        .flatMap(member -> member.getClientURLsList().stream())
                        .map(Doctor::address)
                        .collect(Collectors.toSet());
        resultsByAddress.forEach((address, result) -> {
            if (result.memberFindings() == null && !advertised.contains(address)) {
                findings.add(cannotExamineWarning(/* memberPrefix= */ "", result));
            }
        });
        return findings;
    }

    private Diagnosis cannotExamineWarning(String memberPrefix, EndpointFindings result) {
        return Diagnosis.of(
                Severity.WARNING,
                "members",
                "cannot examine "
                        + memberPrefix
                        + SafeText.of(result.endpoint() + ": " + result.failure()),
                remedy(result, MemberRequests.keyspace(flags)));
    }

    /** Returns the remedy for an endpoint that could not be examined. */
    static String remedy(EndpointFindings result, String keyspace) {
        if (result.isRefused()) {
            return "Log in as root, and name a URL of the member itself in --endpoints.";
        }
        if (TLS_FAILURE.matcher(result.failure()).find()) {
            return "It runs, but the TLS handshake fails. Read its log, run plinth util certs with its settings, and check your --cacert, --cert and --key.";
        }
        return keyspace.isEmpty()
                ? "Start it. If it runs, name a URL that this machine can reach in --endpoints."
                : "See plinth ctl keyspace status " + keyspace + ".";
    }
}
