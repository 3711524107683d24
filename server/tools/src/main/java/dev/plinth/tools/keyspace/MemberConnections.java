package dev.plinth.tools.keyspace;

import com.google.protobuf.StringValue;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.keyspaces.admin.KeyspaceCalls;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.server.outbound.Endpoint;
import dev.plinth.server.x509.CertificateNames;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.diagnostics.MemberRequests;
import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The connections of one command to the members, for the calls that manage keyspaces. There is a
 * separate client for each endpoint, so that the command decides which member gets a call. This
 * class also sends a request to all members, and collects their responses and failures in a {@link
 * Survey}.
 */
final class MemberConnections implements AutoCloseable {
    /** A member's response, and the endpoint that it came from. */
    record Response<T>(String endpoint, T document) {}

    /**
     * The result of asking all members.
     *
     * @param responses the responses, by the members' IDs
     * @param failures for each member without a response, the reason, by its ID
     * @param refusals the errors of members that have received the request and refused it
     */
    record Survey<T>(
            List<MemberReport.Member> members,
            Map<String, Response<T>> responses,
            Map<String, String> failures,
            List<String> refusals) {}

    /** The result of calling one endpoint: either a document or a failure. */
    private record Attempt<T>(
            String endpoint, @Nullable T document, @Nullable CallFailure failure) {}

    private final ParsedFlags flags;
    private final ClientSettings settings;
    private final Map<String, EtcdClient> clients = new ConcurrentHashMap<>();

    MemberConnections(ParsedFlags flags, ClientSettings settings) {
        this.flags = flags;
        this.settings = settings;
    }

    /**
     * The TLS server names with which this command connects. An endpoint without TLS, or with an IP
     * address, counts as an empty name.
     */
    List<String> ownServerNames() {
        return settings.endpoints().stream()
                .map(Endpoint::of)
                .map(endpoint ->
                        endpoint.usesTls(settings.tls() != null)
                                        && CertificateNames.parseAddress(endpoint.host()) == null
                                ? KeyspaceFlagReader.normalizeServerName(endpoint.host())
                                : "")
                .distinct()
                .toList();
    }

    /** Calls the member at an endpoint, with {@code --command-timeout} as the time limit. */
    <T> T call(
            String endpoint,
            MethodDescriptor<StringValue, StringValue> method,
            Object request,
            Class<T> type)
            throws CallFailure {
        return call(endpoint, method, request, type, MemberRequests.deadline(flags, 0));
    }

    <T> T call(
            String endpoint,
            MethodDescriptor<StringValue, StringValue> method,
            Object request,
            Class<T> type,
            Deadline deadline)
            throws CallFailure {
        return MemberRequests.callKeyspaceService(
                client(endpoint), method, request, deadline, type);
    }

    EtcdClient client(String endpoint) throws CallFailure {
        EtcdClient client = clients.get(endpoint);
        if (client == null) {
            client = EtcdClient.connect(settings.withEndpoints(List.of(endpoint)));
            clients.put(endpoint, client);
        }
        return client;
    }

    /**
     * Asks the endpoints in order, and returns the first current report from a voter. A report is
     * current if a quorum has confirmed its catalog, the list of keyspaces. If no voter has a
     * current report, this returns another report, preferably a current one. Throws if no endpoint
     * responds.
     */
    Response<MemberReport> preferredReport(MemberReport.Request request) throws CallFailure {
        Response<MemberReport> best = null;
        CallFailure failure = CallFailure.local("--endpoints is empty");
        for (String endpoint : settings.endpoints()) {
            try {
                MemberReport report =
                        call(endpoint, KeyspaceCalls.REPORT, request, MemberReport.class);
                if (best == null || report.isCurrent()) {
                    best = new Response<>(endpoint, report);
                }
                if (report.isCurrent()
                        && report.members().stream()
                                .anyMatch(one ->
                                        one.id().equals(report.member()) && !one.isLearner())) {
                    break;
                }
            } catch (CallFailure e) {
                failure = e;
            }
        }
        if (best == null) {
            throw failure;
        }
        return best;
    }

    /** Asks all members for their reports. Throws if no endpoint responds. */
    Survey<MemberReport> collectReports(MemberReport.Request request) throws CallFailure {
        return askAll(
                KeyspaceCalls.REPORT,
                request,
                MemberReport.class,
                MemberReport::member,
                reports -> bestReport(reports).members());
    }

    /** Returns a report whose catalog a quorum has confirmed, or else the first one. */
    static MemberReport bestReport(List<MemberReport> reports) {
        return reports.stream()
                .filter(MemberReport::isCurrent)
                .findFirst()
                .orElse(reports.getFirst());
    }

    /**
     * Makes a call on all members. It asks the given endpoints first, and then the other members at
     * their client URLs, which this machine may not be able to reach. Throws if no endpoint
     * responds.
     *
     * @param memberOf the ID of the member that has sent a response
     * @param findMembers finds the members, given the responses of the endpoints
     */
    <T> Survey<T> askAll(
            MethodDescriptor<StringValue, StringValue> method,
            Object request,
            Class<T> type,
            Function<T, String> memberOf,
            Function<List<T>, List<MemberReport.Member>> findMembers)
            throws CallFailure {
        Map<String, Attempt<T>> attempts = new LinkedHashMap<>();
        Map<String, Response<T>> responses = new LinkedHashMap<>();
        List<MemberReport.Member> members = List.of();
        List<String> endpointsToAsk = settings.endpoints();
        while (!endpointsToAsk.isEmpty()) {
            for (Attempt<T> attempt :
                    MemberRequests.inParallel(
                            endpointsToAsk.stream().distinct().toList(),
                            endpoint -> attempt(endpoint, method, request, type))) {
                attempts.put(attempt.endpoint(), attempt);
                T document = attempt.document();
                if (document != null) {
                    responses.putIfAbsent(
                            memberOf.apply(document), new Response<>(attempt.endpoint(), document));
                }
            }
            if (responses.isEmpty()) {
                break;
            }
            if (members.isEmpty()) {
                members =
                        findMembers.apply(
                                responses.values().stream().map(Response::document).toList());
            }
            // The next round tries one more URL of each member that has not responded.
            endpointsToAsk =
                    members.stream()
                            .filter(member -> !responses.containsKey(member.id()))
                            .flatMap(member ->
                                    member.clientUrls().stream()
                                            .filter(url -> attemptAt(attempts, url) == null)
                                            .limit(1))
                            .toList();
        }
        return toSurvey(members, responses, attempts);
    }

    private <T> Attempt<T> attempt(
            String endpoint,
            MethodDescriptor<StringValue, StringValue> method,
            Object request,
            Class<T> type) {
        try {
            return new Attempt<>(
                    endpoint, call(endpoint, method, request, type), /* failure= */ null);
        } catch (CallFailure e) {
            return new Attempt<>(endpoint, /* document= */ null, e);
        }
    }

    /** The attempt that has gone to this URL, however its endpoint was written. */
    private <T> @Nullable Attempt<T> attemptAt(Map<String, Attempt<T>> attempts, String url) {
        String address = Endpoint.of(url).address();
        return attempts.values().stream()
                .filter(attempt -> Endpoint.of(attempt.endpoint()).address().equals(address))
                .findFirst()
                .orElse(null);
    }

    private <T> Survey<T> toSurvey(
            List<MemberReport.Member> members,
            Map<String, Response<T>> responses,
            Map<String, Attempt<T>> attempts)
            throws CallFailure {
        List<String> refusals = new ArrayList<>();
        CallFailure failureToThrow = null;
        for (Attempt<T> attempt : attempts.values()) {
            CallFailure failure = attempt.failure();
            // The status UNKNOWN means that a member has refused the request. A refusal tells the
            // user more than any other failure, so throw it if there is one.
            if (failure != null && failure.status().getCode() == Status.Code.UNKNOWN) {
                refusals.add(attempt.endpoint() + ": " + failure.text());
                failureToThrow = failure;
            } else if (failureToThrow == null) {
                failureToThrow = failure;
            }
        }
        if (responses.isEmpty()) {
            throw failureToThrow == null
                    ? CallFailure.local("--endpoints is empty")
                    : failureToThrow;
        }
        Map<String, String> failures = new LinkedHashMap<>();
        for (MemberReport.Member member : members) {
            if (!responses.containsKey(member.id())) {
                failures.put(member.id(), whyNoResponse(member, attempts));
            }
        }
        return new Survey<>(members, responses, failures, refusals);
    }

    private <T> String whyNoResponse(MemberReport.Member member, Map<String, Attempt<T>> attempts) {
        if (member.clientUrls().isEmpty()) {
            return "it has never started";
        }
        String url = member.clientUrls().getFirst();
        Attempt<T> attempt = attemptAt(attempts, url);
        CallFailure failure = attempt == null ? null : attempt.failure();
        return url + ": " + (failure == null ? "another member responds there" : failure.text());
    }

    static String name(MemberReport.Member member) {
        return member.name().isEmpty() ? member.id() : member.name();
    }

    @Override
    public void close() {
        clients.values().forEach(EtcdClient::close);
    }
}
