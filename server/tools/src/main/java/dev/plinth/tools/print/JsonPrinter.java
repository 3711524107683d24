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
    private final boolean isHex;

    JsonPrinter(Console console, boolean isHex) {
        super("json");
        this.console = console;
        this.isHex = isHex;
    }

    @Override
    void message(Message response) {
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
                flattened(response.getHeader())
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
                flattened(response.getHeader())
                        + String.format(
                                Locale.ROOT,
                                "\"ID\":%d,\"TTL\":%d}",
                                response.getID(),
                                response.getTTL()));
    }

    @Override
    public void leaseTimeToLive(LeaseTimeToLiveResponse response, boolean withKeys) {
        console.println(
                flattened(response.getHeader())
                        + String.format(
                                Locale.ROOT,
                                "\"id\":%d,\"ttl\":%d,\"granted-ttl\":%d,\"keys\":%s}",
                                response.getID(),
                                response.getTTL(),
                                response.getGrantedTTL(),
                                slice(response.getKeysList(), GoJson::bytes)));
    }

    @Override
    public void leaseList(LeaseLeasesResponse response) {
        String leases = array(response.getLeasesList(), lease -> "{\"id\":" + lease.getID() + "}");
        console.println(flattened(response.getHeader()) + "\"leases\":" + leases + "}");
    }

    /** Starts an object with the fields of the header, and a comma if there are any. */
    private static String flattened(ResponseHeader header) {
        String json = GoJson.of(header);
        return json.equals("{}") ? "{" : json.substring(0, json.length() - 1) + ",";
    }

    // ---------------------------------------------------------------- members

    @Override
    public void memberList(MemberListResponse response) {
        members(response, response.getHeader(), null, response.getMembersList());
    }

    @Override
    public void memberAdd(MemberAddResponse response) {
        members(response, response.getHeader(), response.getMember(), response.getMembersList());
    }

    @Override
    public void memberRemove(long id, MemberRemoveResponse response) {
        members(response, response.getHeader(), null, response.getMembersList());
    }

    @Override
    public void memberUpdate(long id, MemberUpdateResponse response) {
        members(response, response.getHeader(), null, response.getMembersList());
    }

    @Override
    public void memberPromote(long id, MemberPromoteResponse response) {
        members(response, response.getHeader(), null, response.getMembersList());
    }

    /**
     * With hexadecimal ids, etcdctl uses another structure for lists of members, and only for
     * these.
     */
    private void members(
            Message response, ResponseHeader header, @Nullable Member added, List<Member> all) {
        if (!isHex) {
            message(response);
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
            json.append(",\"member\":").append(member(added));
        }
        console.println(json + ",\"members\":" + array(all, JsonPrinter::member) + "}");
    }

    private static String member(Member member) {
        String id = "{\"ID\":\"" + Long.toHexString(member.getID()) + '"';
        String rest = GoJson.of(member.toBuilder().clearID().build());
        return id + (rest.length() > 2 ? "," : "") + rest.substring(1);
    }

    // ---------------------------------------------------------------- endpoints

    @Override
    public void endpointHealth(List<EndpointHealth> responses) {
        console.println(slice(responses, JsonPrinter::health));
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
                slice(responses, each -> endpoint(each.endpoint(), "Status", each.status())));
    }

    @Override
    public void endpointHash(List<EndpointHash> responses) {
        console.println(slice(responses, each -> endpoint(each.endpoint(), "HashKV", each.hash())));
    }

    private static String endpoint(String endpoint, String name, Message response) {
        return "{\"Endpoint\":%s,\"%s\":%s}"
                .formatted(GoJson.string(endpoint), name, GoJson.of(response));
    }

    /** Returns {@code null} for a list without elements, like Go for a nil slice. */
    private static <T> String slice(List<T> elements, Function<T, String> json) {
        return elements.isEmpty() ? "null" : array(elements, json);
    }

    private static <T> String array(List<T> elements, Function<T, String> json) {
        return elements.stream().map(json).collect(Collectors.joining(",", "[", "]"));
    }
}
