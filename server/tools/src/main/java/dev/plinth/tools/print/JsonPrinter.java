package dev.plinth.tools.print;

import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.LeaseGrantResponse;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.plinth.api.etcdserverpb.LeaseLeasesResponse;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveResponse;
import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.api.etcdserverpb.MemberAddResponse;
import dev.plinth.api.etcdserverpb.MemberListResponse;
import dev.plinth.api.etcdserverpb.MemberPromoteResponse;
import dev.plinth.api.etcdserverpb.MemberRemoveResponse;
import dev.plinth.api.etcdserverpb.MemberUpdateResponse;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.cli.Console;
import dev.plinth.text.GoDuration;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Prints each response as one line of JSON, structured like the types of etcd's client library. */
final class JsonPrinter extends Printer {
    private final Console console;
    private final boolean printsIdsInHex;

    JsonPrinter(Console console, boolean printsIdsInHex) {
        super("json");
        this.console = console;
        this.printsIdsInHex = printsIdsInHex;
    }

    @Override
    void printMessage(Message response) {
        console.println(GoJson.of(response));
    }

    // ---------------------------------------------------------------- watches

    @Override
    public void watch(WatchResponse response) {
        console.println(
                String.format(
                        Locale.ROOT,
                        "{\"Header\":%s,\"Events\":%s,\"CompactRevision\":%d,\"Canceled\":%b,\"Created\":%b,\"CancelReason\":%s}",
                        GoJson.of(response.getHeader()),
                        array(response.getEventsList(), GoJson::of),
                        response.getCompactRevision(),
                        response.getCanceled(),
                        response.getCreated(),
                        GoJson.string(response.getCancelReason())));
    }

    // ---------------------------------------------------------------- leases

    @Override
    public void leaseGrant(LeaseGrantResponse response) {
        console.println(
                openWithHeaderFields(response.getHeader())
                        + String.format(
                                Locale.ROOT,
                                "\"ID\":%d,\"TTL\":%d,\"Error\":%s}",
                                response.getID(),
                                response.getTTL(),
                                GoJson.string(response.getError())));
    }

    @Override
    public void leaseKeepAlive(LeaseKeepAliveResponse response) {
        console.println(
                openWithHeaderFields(response.getHeader())
                        + String.format(
                                Locale.ROOT,
                                "\"ID\":%d,\"TTL\":%d}",
                                response.getID(),
                                response.getTTL()));
    }

    @Override
    public void leaseTimeToLive(LeaseTimeToLiveResponse response, boolean withKeys) {
        console.println(
                openWithHeaderFields(response.getHeader())
                        + String.format(
                                Locale.ROOT,
                                "\"id\":%d,\"ttl\":%d,\"granted-ttl\":%d,\"keys\":%s}",
                                response.getID(),
                                response.getTTL(),
                                response.getGrantedTTL(),
                                arrayOrNull(response.getKeysList(), GoJson::quotedBase64)));
    }

    @Override
    public void leaseList(LeaseLeasesResponse response) {
        String leases = array(response.getLeasesList(), lease -> "{\"id\":" + lease.getID() + "}");
        console.println(openWithHeaderFields(response.getHeader()) + "\"leases\":" + leases + "}");
    }

    /** Starts an object with the fields of the header, and a comma if there are any. */
    private static String openWithHeaderFields(ResponseHeader header) {
        String json = GoJson.of(header);
        return json.equals("{}") ? "{" : json.substring(0, json.length() - 1) + ",";
    }

    // ---------------------------------------------------------------- members

    @Override
    public void memberList(MemberListResponse response) {
        printMembers(response, response.getHeader(), /* added= */ null, response.getMembersList());
    }

    @Override
    public void memberAdd(MemberAddResponse response) {
        printMembers(
                response, response.getHeader(), response.getMember(), response.getMembersList());
    }

    @Override
    public void memberRemove(long id, MemberRemoveResponse response) {
        printMembers(response, response.getHeader(), /* added= */ null, response.getMembersList());
    }

    @Override
    public void memberUpdate(long id, MemberUpdateResponse response) {
        printMembers(response, response.getHeader(), /* added= */ null, response.getMembersList());
    }

    @Override
    public void memberPromote(long id, MemberPromoteResponse response) {
        printMembers(response, response.getHeader(), /* added= */ null, response.getMembersList());
    }

    /**
     * Prints a response that lists the members. As in etcdctl, only these responses change with
     * {@code --hex}: their IDs become hexadecimal strings.
     */
    private void printMembers(
            Message response, ResponseHeader header, @Nullable Member added, List<Member> all) {
        if (!printsIdsInHex) {
            printMessage(response);
            return;
        }
        StringBuilder json =
                new StringBuilder("{\"header\":{\"cluster_id\":\"")
                        .append(Long.toHexString(header.getClusterId()))
                        .append("\",\"member_id\":\"")
                        .append(Long.toHexString(header.getMemberId()))
                        .append('"');
        if (header.getRevision() != 0) {
            json.append(",\"revision\":").append(header.getRevision());
        }
        if (header.getRaftTerm() != 0) {
            json.append(",\"raft_term\":").append(Long.toUnsignedString(header.getRaftTerm()));
        }
        json.append('}');
        if (added != null) {
            json.append(",\"member\":").append(hexMember(added));
        }
        console.println(json + ",\"members\":" + array(all, JsonPrinter::hexMember) + "}");
    }

    private static String hexMember(Member member) {
        String id = "{\"ID\":\"" + Long.toHexString(member.getID()) + '"';
        String rest = GoJson.of(member.toBuilder().clearID().build());
        // Put the ID in place of the opening brace of the other fields' JSON. If there are no other
        // fields, no comma follows.
        return id + (rest.length() > 2 ? "," : "") + rest.substring(1);
    }

    // ---------------------------------------------------------------- endpoints

    @Override
    public void endpointHealth(List<EndpointHealth> responses) {
        console.println(arrayOrNull(responses, JsonPrinter::health));
    }

    private static String health(EndpointHealth health) {
        return "{\"endpoint\":%s,\"health\":%b,\"took\":\"%s\"%s}"
                .formatted(
                        GoJson.string(health.endpoint()),
                        health.isHealthy(),
                        GoDuration.format(health.tookNanos()),
                        health.error().isEmpty()
                                ? ""
                                : ",\"error\":" + GoJson.string(health.error()));
    }

    @Override
    public void endpointStatus(List<EndpointStatus> responses) {
        console.println(
                arrayOrNull(responses, each -> endpoint(each.endpoint(), "Status", each.status())));
    }

    @Override
    public void endpointHash(List<EndpointHash> responses) {
        console.println(
                arrayOrNull(
                        responses, each -> endpoint(each.endpoint(), "HashKV", each.response())));
    }

    private static String endpoint(String endpoint, String name, Message response) {
        return "{\"Endpoint\":%s,\"%s\":%s}"
                .formatted(GoJson.string(endpoint), name, GoJson.of(response));
    }

    /**
     * Formats a JSON array. An empty list becomes the text {@code null}, like a nil slice in Go.
     */
    private static <T> String arrayOrNull(List<T> elements, Function<T, String> json) {
        return elements.isEmpty() ? "null" : array(elements, json);
    }

    private static <T> String array(List<T> elements, Function<T, String> json) {
        return elements.stream().map(json).collect(Collectors.joining(",", "[", "]"));
    }
}
