package dev.plinth.tools.print;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.plinth.api.authpb.Permission;
import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmResponse;
import dev.plinth.api.etcdserverpb.AuthRoleGetResponse;
import dev.plinth.api.etcdserverpb.AuthRoleListResponse;
import dev.plinth.api.etcdserverpb.DeleteRangeResponse;
import dev.plinth.api.etcdserverpb.LeaseGrantResponse;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.plinth.api.etcdserverpb.LeaseLeasesResponse;
import dev.plinth.api.etcdserverpb.LeaseRevokeResponse;
import dev.plinth.api.etcdserverpb.LeaseStatus;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveResponse;
import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.api.etcdserverpb.MemberListResponse;
import dev.plinth.api.etcdserverpb.PutResponse;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.ResponseOp;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.cli.Console;
import dev.plinth.cli.GoText;
import dev.plinth.text.GoDuration;
import java.util.List;

/**
 * Prints the responses of {@code ctl} for {@code --write-out=fields}: one line {@code "Name" :
 * value} per field.
 */
final class FieldsPrinter extends Printer {
    private final Console console;
    private final boolean printsIdsInHex;

    FieldsPrinter(Console console, boolean printsIdsInHex) {
        super("fields");
        this.console = console;
        this.printsIdsInHex = printsIdsInHex;
    }

    private void line(String name, Object value) {
        console.println('"' + name + "\" : " + value);
    }

    private void quotedLine(String name, String value) {
        line(name, GoText.quote(value));
    }

    private void bytesLine(String name, ByteString value) {
        line(name, GoText.quote(value.toByteArray()));
    }

    private void idLine(String name, long id) {
        line(name, printsIdsInHex ? Long.toHexString(id) : Long.toUnsignedString(id));
    }

    private void leaseIdLine(String name, long lease) {
        line(name, printsIdsInHex ? "%016x".formatted(lease) : lease);
    }

    private void headerLines(ResponseHeader header) {
        idLine("ClusterID", header.getClusterId());
        idLine("MemberID", header.getMemberId());
        if (header.getRevision() > 0) {
            line("Revision", header.getRevision());
        }
        line("RaftTerm", Long.toUnsignedString(header.getRaftTerm()));
    }

    private void keyValueLines(String prefix, KeyValue pair) {
        bytesLine(prefix + "Key", pair.getKey());
        line(prefix + "CreateRevision", pair.getCreateRevision());
        line(prefix + "ModRevision", pair.getModRevision());
        line(prefix + "Version", pair.getVersion());
        bytesLine(prefix + "Value", pair.getValue());
        leaseIdLine(prefix + "Lease", pair.getLease());
    }

    /**
     * Prints only the response's header. Ignores {@code sentence}, which is for {@code
     * --write-out=simple}.
     */
    @Override
    public void confirmation(Message response, String sentence) {
        var header = response.getDescriptorForType().findFieldByName("header");
        headerLines((ResponseHeader) response.getField(header));
    }

    // ---------------------------------------------------------------- keys

    @Override
    public void range(RangeResponse response) {
        headerLines(response.getHeader());
        response.getKvsList().forEach(pair -> keyValueLines("", pair));
        line("More", response.getMore());
        line("Count", response.getCount());
    }

    @Override
    public void put(PutResponse response) {
        headerLines(response.getHeader());
        if (response.hasPrevKv()) {
            keyValueLines("Prev", response.getPrevKv());
        }
    }

    @Override
    public void delete(DeleteRangeResponse response) {
        headerLines(response.getHeader());
        line("Deleted", response.getDeleted());
        response.getPrevKvsList().forEach(pair -> keyValueLines("Prev", pair));
    }

    @Override
    public void txn(TxnResponse response) {
        headerLines(response.getHeader());
        line("Succeeded", response.getSucceeded());
        for (ResponseOp operation : response.getResponsesList()) {
            switch (operation.getResponseCase()) {
                case RESPONSE_RANGE -> range(operation.getResponseRange());
                case RESPONSE_PUT -> put(operation.getResponsePut());
                case RESPONSE_DELETE_RANGE -> delete(operation.getResponseDeleteRange());
                case RESPONSE_TXN -> txn(operation.getResponseTxn());
                case RESPONSE_NOT_SET -> line("Unknown", operation);
            }
        }
    }

    @Override
    public void watch(WatchResponse response) {
        headerLines(response.getHeader());
        for (Event event : response.getEventsList()) {
            line("Type", event.getType());
            if (event.hasPrevKv()) {
                keyValueLines("Prev", event.getPrevKv());
            }
            keyValueLines("", event.getKv());
        }
    }

    // ---------------------------------------------------------------- leases

    @Override
    public void leaseGrant(LeaseGrantResponse response) {
        leaseLines(response.getHeader(), response.getID(), response.getTTL());
    }

    @Override
    public void leaseRevoke(long lease, LeaseRevokeResponse response) {
        headerLines(response.getHeader());
    }

    @Override
    public void leaseKeepAlive(LeaseKeepAliveResponse response) {
        leaseLines(response.getHeader(), response.getID(), response.getTTL());
    }

    private void leaseLines(ResponseHeader header, long id, long ttl) {
        headerLines(header);
        leaseIdLine("ID", id);
        line("TTL", ttl);
    }

    @Override
    public void leaseTimeToLive(LeaseTimeToLiveResponse response, boolean withKeys) {
        leaseLines(response.getHeader(), response.getID(), response.getTTL());
        line("GrantedTTL", response.getGrantedTTL());
        response.getKeysList().forEach(key -> bytesLine("Key", key));
    }

    @Override
    public void leaseList(LeaseLeasesResponse response) {
        headerLines(response.getHeader());
        for (LeaseStatus lease : response.getLeasesList()) {
            leaseIdLine("ID", lease.getID());
        }
    }

    // ---------------------------------------------------------------- members and endpoints

    @Override
    public void memberList(MemberListResponse response) {
        headerLines(response.getHeader());
        for (Member member : response.getMembersList()) {
            idLine("ID", member.getID());
            quotedLine("Name", member.getName());
            member.getPeerURLsList().forEach(url -> quotedLine("PeerURL", url));
            member.getClientURLsList().forEach(url -> quotedLine("ClientURL", url));
            line("IsLearner", member.getIsLearner());
            console.println("");
        }
    }

    @Override
    public void endpointHealth(List<EndpointHealth> responses) {
        for (EndpointHealth health : responses) {
            quotedLine("Endpoint", health.endpoint());
            line("Health", health.isHealthy());
            line("Took", GoDuration.format(health.tookNanos()));
            line("Error", health.error());
            console.println("");
        }
    }

    @Override
    public void endpointStatus(List<EndpointStatus> responses) {
        for (EndpointStatus endpoint : responses) {
            StatusResponse status = endpoint.status();
            headerLines(status.getHeader());
            quotedLine("Version", status.getVersion());
            quotedLine("StorageVersion", status.getStorageVersion());
            line("DBSize", status.getDbSize());
            line("DBSizeInUse", status.getDbSizeInUse());
            line("DBSizeQuota", status.getDbSizeQuota());
            idLine("Leader", status.getLeader());
            line("IsLearner", status.getIsLearner());
            line("RaftIndex", Long.toUnsignedString(status.getRaftIndex()));
            line("RaftAppliedIndex", Long.toUnsignedString(status.getRaftAppliedIndex()));
            line("Errors", "[" + String.join(" ", status.getErrorsList()) + "]");
            quotedLine("Endpoint", endpoint.endpoint());
            quotedLine("DowngradeTargetVersion", status.getDowngradeInfo().getTargetVersion());
            line("DowngradeEnabled", status.getDowngradeInfo().getEnabled());
            console.println("");
        }
    }

    @Override
    public void endpointHash(List<EndpointHash> responses) {
        for (EndpointHash hash : responses) {
            headerLines(hash.response().getHeader());
            quotedLine("Endpoint", hash.endpoint());
            line("Hash", Integer.toUnsignedString(hash.response().getHash()));
            line("HashRevision", hash.response().getHashRevision());
            console.println("");
        }
    }

    @Override
    public void alarms(AlarmResponse response) {
        headerLines(response.getHeader());
        for (AlarmMember alarm : response.getAlarmsList()) {
            idLine("MemberID", alarm.getMemberID());
            line("AlarmType", alarm.getAlarm());
            console.println("");
        }
    }

    // ---------------------------------------------------------------- roles

    @Override
    public void roleGet(String role, AuthRoleGetResponse response) {
        headerLines(response.getHeader());
        for (Permission permission : response.getPermList()) {
            // etcdctl prints two spaces after this colon.
            line("PermType", " " + permission.getPermType());
            bytesLine("Key", permission.getKey());
            bytesLine("RangeEnd", permission.getRangeEnd());
        }
    }

    @Override
    public void roleList(AuthRoleListResponse response) {
        headerLines(response.getHeader());
        StringBuilder roles = new StringBuilder("\"Roles\" :");
        response.getRolesList().forEach(role -> roles.append(' ').append(GoText.quote(role)));
        console.println(roles.toString());
    }
}
