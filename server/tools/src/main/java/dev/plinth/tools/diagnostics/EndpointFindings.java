package dev.plinth.tools.diagnostics;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.api.etcdserverpb.ClusterGrpc;
import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.api.etcdserverpb.MemberListRequest;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.keyspaces.admin.KeyspaceCalls;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.diagnostics.Diagnosis;
import dev.plinth.server.diagnostics.InsightRequest;
import dev.plinth.server.diagnostics.MemberFacts;
import dev.plinth.server.diagnostics.MemberFindings;
import dev.plinth.server.diagnostics.MetricsPage;
import dev.plinth.server.diagnostics.RuleEvaluation;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.steward.survey.AutopilotStatus;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.client.HttpPageReader;
import io.grpc.Status;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The result of examining one endpoint for {@code plinth ctl doctor}.
 *
 * @param memberFindings the findings about the member; null if the endpoint could not be examined
 * @param failure why the endpoint could not be examined; otherwise empty
 * @param isRefused whether the endpoint has responded, but refuses this user or does not serve its
 *     metrics
 * @param members the cluster's members as the endpoint knows them; empty if the endpoint is an
 *     ordinary learner, which does not serve the member list
 */
record EndpointFindings(
        String endpoint,
        @Nullable MemberFindings memberFindings,
        String failure,
        boolean isRefused,
        List<Member> members) {
    /** The start of {@link MemberFindings#version} if the member runs etcd. */
    static final String ETCD_VERSION_PREFIX = "etcd ";

    /**
     * The election timeout that is assumed for an etcd member. It is the default, because etcd's
     * API does not tell the real one.
     */
    private static final double ELECTION_TIMEOUT_SECONDS = 1;

    private static final Pattern ALARM = Pattern.compile("alarm:(\\w+)");

    /** Examines the member at an endpoint. Any thread may call this. */
    static EndpointFindings examine(
            String endpoint, ClientSettings settings, ParsedFlags flags, InsightRequest request) {
        List<Member> members = List.of();
        try (EtcdClient client = EtcdClient.connect(settings.withEndpoints(List.of(endpoint)))) {
            StatusResponse status = MemberRequests.status(client, flags);
            // An ordinary learner does not serve the member list.
            if (!status.getIsLearner()) {
                members = fetchMembers(client, flags);
            }
            MemberFindings memberFindings =
                    MemberRequests.callStore(
                            client,
                            flags,
                            InsightCalls.DOCTOR,
                            request,
                            MemberRequests.deadline(flags, /* moreMillis= */ 0),
                            MemberFindings.class);
            if (memberFindings == null) {
                // The server does not have Plinth's doctor call.
                byte[] page =
                        HttpPageReader.read(
                                endpoint,
                                "/metrics",
                                settings,
                                MemberRequests.timeoutMillis(flags));
                memberFindings = fromMetrics(status, members, new String(page, UTF_8));
            } else {
                // A read replica is a learner that does serve the member list.
                if (memberFindings.isReplica()) {
                    members = fetchMembers(client, flags);
                }
                memberFindings = withExtraFindings(memberFindings, status, members, client, flags);
            }
            return new EndpointFindings(
                    endpoint, memberFindings, /* failure= */ "", /* isRefused= */ false, members);
        } catch (CallFailure e) {
            Status.Code code = e.status().getCode();
            boolean isRefused =
                    code == Status.Code.PERMISSION_DENIED
                            || code == Status.Code.INVALID_ARGUMENT
                            || code == Status.Code.UNAUTHENTICATED;
            return new EndpointFindings(
                    endpoint, /* memberFindings= */ null, e.text(), isRefused, members);
        } catch (IOException e) {
            // The calls have worked, and only the metrics could not be read.
            return new EndpointFindings(
                    endpoint,
                    /* memberFindings= */ null,
                    String.valueOf(e.getMessage()),
                    /* isRefused= */ true,
                    members);
        }
    }

    /**
     * Adds the findings about the steward (the member's controller for automatic actions), about
     * the keyspaces, and about whether etcd could replace the member.
     */
    private static MemberFindings withExtraFindings(
            MemberFindings memberFindings,
            StatusResponse status,
            List<Member> members,
            EtcdClient client,
            ParsedFlags flags)
            throws CallFailure {
        List<Diagnosis> findings = new ArrayList<>(memberFindings.findings());
        if (!flags.isOn("slow-calls")) {
            findings.addAll(
                    StewardFindings.of(
                            stewardStatus(client, flags),
                            MemberIds.text(status.getHeader().getMemberId())));
        }
        if (MemberRequests.keyspace(flags).isEmpty() && !flags.isOn("slow-calls")) {
            MemberReport report =
                    MemberRequests.callIfSupported(
                            client,
                            KeyspaceCalls.REPORT,
                            new MemberReport.Request(
                                    /* keyspace= */ "", MemberReport.Detail.FINDINGS),
                            MemberRequests.deadline(flags, /* moreMillis= */ 0),
                            MemberReport.class);
            if (report != null) {
                // Replace the summary about the keyspaces by the detailed findings.
                findings.removeIf(
                        summary -> summary.topic().equals(RuleEvaluation.KEYSPACES_TOPIC));
                findings.addAll(report.findings());
            }
            findings.addAll(
                    WayBack.examine(client, flags, status, members, memberFindings.isReplica()));
        }
        // Take the ID from the status. With --keyspace, memberFindings has the ID of the keyspace's
        // replica on this member, which may differ.
        return new MemberFindings(
                MemberIds.text(status.getHeader().getMemberId()),
                memberFindings.version(),
                findings,
                memberFindings.isReplica(),
                memberFindings.slowCalls());
    }

    /**
     * Returns the status of the member's steward; null if it has none, or if the call fails. The
     * steward waits for members that do not respond, so this call may time out although the member
     * can be examined.
     */
    private static @Nullable AutopilotStatus stewardStatus(EtcdClient client, ParsedFlags flags) {
        try {
            return MemberRequests.callStore(
                    client,
                    flags,
                    InsightCalls.AUTOPILOT_STATUS,
                    Map.of(),
                    MemberRequests.deadline(flags, /* moreMillis= */ 0),
                    AutopilotStatus.class);
        } catch (CallFailure _) {
            return null;
        }
    }

    static List<Member> fetchMembers(EtcdClient client, ParsedFlags flags) throws CallFailure {
        return client.call(
                        ClusterGrpc.getMemberListMethod(),
                        MemberListRequest.getDefaultInstance(),
                        MemberRequests.deadline(flags, /* moreMillis= */ 0))
                .getMembersList();
    }

    /**
     * Examines a member that cannot examine itself, such as etcd, by its status and its metrics.
     */
    private static MemberFindings fromMetrics(
            StatusResponse status, List<Member> members, String metrics) throws IOException {
        if (!metrics.contains("etcd_server_has_leader")) {
            throw new IOException("its client URL does not serve a member's /metrics");
        }
        long memberId = status.getHeader().getMemberId();
        return RuleEvaluation.evaluate(
                new MemberFacts(
                        MemberIds.text(memberId),
                        ETCD_VERSION_PREFIX + status.getVersion(),
                        new MetricsPage(metrics),
                        members.stream()
                                .filter(member -> member.getID() != memberId)
                                .collect(
                                        Collectors.toMap(
                                                member -> MemberIds.text(member.getID()),
                                                Member::getName)),
                        ALARM.matcher(String.join(" ", status.getErrorsList()))
                                .results()
                                .map(alarm -> alarm.group(1))
                                .collect(Collectors.toSet()),
                        ELECTION_TIMEOUT_SECONDS,
                        Instant.now().getEpochSecond()));
    }
}
