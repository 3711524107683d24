package dev.plinth.tools.print;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.LeaseGrantResponse;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.plinth.api.etcdserverpb.LeaseLeasesResponse;
import dev.plinth.api.etcdserverpb.LeaseStatus;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveResponse;
import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.api.etcdserverpb.MemberAddResponse;
import dev.plinth.api.etcdserverpb.MemberListResponse;
import dev.plinth.api.etcdserverpb.MemberPromoteResponse;
import dev.plinth.api.etcdserverpb.MemberRemoveResponse;
import dev.plinth.api.etcdserverpb.MemberUpdateResponse;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.server.config.GoDuration;
import dev.plinth.tools.text.Console;
import java.util.List;
import java.util.Locale;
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
        StringBuilder json = new StringBuilder("{\"Header\":");
        GoJson.append(json, response.getHeader());
        json.append(",\"Events\":[");
        String separator = "";
        for (Event event : response.getEventsList()) {
            json.append(separator);
            GoJson.append(json, event);
            separator = ",";
        }
        json.append("],\"CompactRevision\":")
                .append(response.getCompactRevision())
                .append(",\"Canceled\":")
                .append(response.getCanceled())
                .append(",\"Created\":")
                .append(response.getCreated())
                .append(",\"CancelReason\":")
                .append(GoJson.string(response.getCancelReason()));
        console.println(json.append('}').toString());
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
        StringBuilder keys = new StringBuilder();
        for (ByteString key : response.getKeysList()) {
            keys.append(keys.isEmpty() ? "[" : ",");
            GoJson.appendBytes(keys, key);
        }
        console.println(
                flattened(response.getHeader())
                        + String.format(
                                Locale.ROOT,
                                "\"id\":%d,\"ttl\":%d,\"granted-ttl\":%d,\"keys\":%s}",
                                response.getID(),
                                response.getTTL(),
                                response.getGrantedTTL(),
                                keys.isEmpty() ? "null" : keys.append(']')));
    }

    @Override
    public void leaseList(LeaseLeasesResponse response) {
        StringBuilder leases = new StringBuilder();
        for (LeaseStatus lease : response.getLeasesList()) {
            leases.append(leases.isEmpty() ? "" : ",")
                    .append("{\"id\":")
                    .append(lease.getID())
                    .append('}');
        }
        console.println(flattened(response.getHeader()) + "\"leases\":[" + leases + "]}");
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
            appendMember(json.append(",\"member\":"), added);
        }
        json.append(",\"members\":[");
        String separator = "";
        for (Member member : all) {
            appendMember(json.append(separator), member);
            separator = ",";
        }
        console.println(json.append("]}").toString());
    }

    private static void appendMember(StringBuilder json, Member member) {
        json.append("{\"ID\":\"").append(Long.toHexString(member.getID())).append('"');
        String rest = GoJson.of(member.toBuilder().clearID().build());
        json.append(rest.length() > 2 ? "," : "").append(rest, 1, rest.length());
    }

    // ---------------------------------------------------------------- endpoints

    @Override
    public void endpointHealth(List<EndpointHealth> responses) {
        StringBuilder json = new StringBuilder();
        for (EndpointHealth health : responses) {
            json.append(json.isEmpty() ? "[" : ",")
                    .append("{\"endpoint\":")
                    .append(GoJson.string(health.endpoint()))
                    .append(",\"health\":")
                    .append(health.isHealthy())
                    .append(",\"took\":\"")
                    .append(GoDuration.format(health.tookNanos()))
                    .append('"');
            if (!health.error().isEmpty()) {
                json.append(",\"error\":").append(GoJson.string(health.error()));
            }
            json.append('}');
        }
        list(json);
    }

    @Override
    public void endpointStatus(List<EndpointStatus> responses) {
        StringBuilder json = new StringBuilder();
        for (EndpointStatus status : responses) {
            endpoint(json, status.endpoint(), "Status", status.status());
        }
        list(json);
    }

    @Override
    public void endpointHash(List<EndpointHash> responses) {
        StringBuilder json = new StringBuilder();
        for (EndpointHash hash : responses) {
            endpoint(json, hash.endpoint(), "HashKV", hash.hash());
        }
        list(json);
    }

    private static void endpoint(
            StringBuilder json, String endpoint, String name, Message response) {
        json.append(json.isEmpty() ? "[" : ",")
                .append("{\"Endpoint\":")
                .append(GoJson.string(endpoint))
                .append(",\"")
                .append(name)
                .append("\":");
        GoJson.append(json, response);
        json.append('}');
    }

    /** Prints {@code null} for a list without elements, like Go for a nil slice. */
    private void list(StringBuilder elements) {
        console.println(elements.isEmpty() ? "null" : elements.append(']').toString());
    }
}
