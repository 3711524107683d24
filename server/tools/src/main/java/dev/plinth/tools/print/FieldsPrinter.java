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
    private final boolean isHex;

    FieldsPrinter(Console console, boolean isHex) {
        super("fields");
        this.console = console;
        this.isHex = isHex;
    }

    private void line(String name, Object value) {
        console.println('"' + name + "\" : " + value);
    }

    private void text(String name, String value) {
        line(name, GoText.quote(value));
    }

    private void bytes(String name, ByteString value) {
        line(name, GoText.quote(value.toByteArray()));
    }

    private void id(String name, long id) {
        line(name, isHex ? Long.toHexString(id) : Long.toUnsignedString(id));
    }

    private void lease(String name, long lease) {
        line(name, isHex ? "%016x".formatted(lease) : lease);
    }

    private void header(ResponseHeader header) {
        id("ClusterID", header.getClusterId());
        id("MemberID", header.getMemberId());
        if (header.getRevision() > 0) {
            line("Revision", header.getRevision());
        }
        line("RaftTerm", Long.toUnsignedString(header.getRaftTerm()));
    }

    private void pair(String prefix, KeyValue pair) {
        bytes(prefix + "Key", pair.getKey());
        line(prefix + "CreateRevision", pair.getCreateRevision());
        line(prefix + "ModRevision", pair.getModRevision());
        line(prefix + "Version", pair.getVersion());
        bytes(prefix + "Value", pair.getValue());
        lease(prefix + "Lease", pair.getLease());
    }

    @Override
    public void sentence(Message response, String sentence) {
        var header = response.getDescriptorForType().findFieldByName("header");
        header((ResponseHeader) response.getField(header));
    }

    // ---------------------------------------------------------------- keys

    @Override
    public void range(RangeResponse response) {
        header(response.getHeader());
        response.getKvsList().forEach(pair -> pair("", pair));
        line("More", response.getMore());
        line("Count", response.getCount());
    }

    @Override
    public void put(PutResponse response) {
        header(response.getHeader());
        if (response.hasPrevKv()) {
            pair("Prev", response.getPrevKv());
        }
    }

    @Override
    public void delete(DeleteRangeResponse response) {
        header(response.getHeader());
        line("Deleted", response.getDeleted());
        response.getPrevKvsList().forEach(pair -> pair("Prev", pair));
    }

    @Override
    public void txn(TxnResponse response) {
        header(response.getHeader());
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
        header(response.getHeader());
        for (Event event : response.getEventsList()) {
            line("Type", event.getType());
            if (event.hasPrevKv()) {
                pair("Prev", event.getPrevKv());
            }
            pair("", event.getKv());
        }
    }

    // ---------------------------------------------------------------- leases

    @Override
    public void leaseGrant(LeaseGrantResponse response) {
        leaseLines(response.getHeader(), response.getID(), response.getTTL());
    }

    @Override
    public void leaseRevoke(long lease, LeaseRevokeResponse response) {
        header(response.getHeader());
    }

    @Override
    public void leaseKeepAlive(LeaseKeepAliveResponse response) {
        leaseLines(response.getHeader(), response.getID(), response.getTTL());
    }

    private void leaseLines(ResponseHeader header, long id, long ttl) {
        header(header);
        lease("ID", id);
        line("TTL", ttl);
    }

    @Override
    public void leaseTimeToLive(LeaseTimeToLiveResponse response, boolean withKeys) {
        leaseLines(response.getHeader(), response.getID(), response.getTTL());
        line("GrantedTTL", response.getGrantedTTL());
        response.getKeysList().forEach(key -> bytes("Key", key));
    }

    @Override
    public void leaseList(LeaseLeasesResponse response) {
        header(response.getHeader());
        for (LeaseStatus lease : response.getLeasesList()) {
            lease("ID", lease.getID());
        }
    }

    // ---------------------------------------------------------------- members and endpoints

    @Override
    public void memberList(MemberListResponse response) {
        header(response.getHeader());
        for (Member member : response.getMembersList()) {
            id("ID", member.getID());
            text("Name", member.getName());
            member.getPeerURLsList().forEach(url -> text("PeerURL", url));
            member.getClientURLsList().forEach(url -> text("ClientURL", url));
            line("IsLearner", member.getIsLearner());
            console.println("");
        }
    }

    @Override
    public void endpointHealth(List<EndpointHealth> responses) {
        for (EndpointHealth health : responses) {
            text("Endpoint", health.endpoint());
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
            header(status.getHeader());
            text("Version", status.getVersion());
            text("StorageVersion", status.getStorageVersion());
            line("DBSize", status.getDbSize());
            line("DBSizeInUse", status.getDbSizeInUse());
            line("DBSizeQuota", status.getDbSizeQuota());
            id("Leader", status.getLeader());
            line("IsLearner", status.getIsLearner());
            line("RaftIndex", Long.toUnsignedString(status.getRaftIndex()));
            line("RaftAppliedIndex", Long.toUnsignedString(status.getRaftAppliedIndex()));
            line("Errors", "[" + String.join(" ", status.getErrorsList()) + "]");
            text("Endpoint", endpoint.endpoint());
            text("DowngradeTargetVersion", status.getDowngradeInfo().getTargetVersion());
            line("DowngradeEnabled", status.getDowngradeInfo().getEnabled());
            console.println("");
        }
    }

    @Override
    public void endpointHash(List<EndpointHash> responses) {
        for (EndpointHash hash : responses) {
            header(hash.hash().getHeader());
            text("Endpoint", hash.endpoint());
            line("Hash", Integer.toUnsignedString(hash.hash().getHash()));
            line("HashRevision", hash.hash().getHashRevision());
            console.println("");
        }
    }

    @Override
    public void alarms(AlarmResponse response) {
        header(response.getHeader());
        for (AlarmMember alarm : response.getAlarmsList()) {
            id("MemberID", alarm.getMemberID());
            line("AlarmType", alarm.getAlarm());
            console.println("");
        }
    }

    // ---------------------------------------------------------------- roles

    @Override
    public void roleGet(String role, AuthRoleGetResponse response) {
        header(response.getHeader());
        for (Permission permission : response.getPermList()) {
            // Two spaces, like etcdctl.
            line("PermType", " " + permission.getPermType());
            bytes("Key", permission.getKey());
            bytes("RangeEnd", permission.getRangeEnd());
        }
    }

    @Override
    public void roleList(AuthRoleListResponse response) {
        header(response.getHeader());
        StringBuilder roles = new StringBuilder("\"Roles\" :");
        response.getRolesList().forEach(role -> roles.append(' ').append(GoText.quote(role)));
        console.println(roles.toString());
    }
}
