package dev.plinth.tools.print;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.plinth.api.authpb.Permission;
import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmResponse;
import dev.plinth.api.etcdserverpb.AuthRoleGetResponse;
import dev.plinth.api.etcdserverpb.AuthRoleListResponse;
import dev.plinth.api.etcdserverpb.AuthStatusResponse;
import dev.plinth.api.etcdserverpb.AuthUserGetResponse;
import dev.plinth.api.etcdserverpb.AuthUserListResponse;
import dev.plinth.api.etcdserverpb.DeleteRangeResponse;
import dev.plinth.api.etcdserverpb.DowngradeResponse;
import dev.plinth.api.etcdserverpb.LeaseGrantResponse;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.plinth.api.etcdserverpb.LeaseLeasesResponse;
import dev.plinth.api.etcdserverpb.LeaseRevokeResponse;
import dev.plinth.api.etcdserverpb.LeaseStatus;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveResponse;
import dev.plinth.api.etcdserverpb.MemberAddResponse;
import dev.plinth.api.etcdserverpb.MemberListResponse;
import dev.plinth.api.etcdserverpb.MemberPromoteResponse;
import dev.plinth.api.etcdserverpb.MemberRemoveResponse;
import dev.plinth.api.etcdserverpb.MemberUpdateResponse;
import dev.plinth.api.etcdserverpb.MoveLeaderResponse;
import dev.plinth.api.etcdserverpb.PutResponse;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.ResponseHeader;
import dev.plinth.api.etcdserverpb.ResponseOp;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.api.mvccpb.KeyValue;
import dev.plinth.cli.Console;
import dev.plinth.text.GoDuration;
import dev.plinth.text.RawText;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.StringJoiner;

/**
 * Prints the responses of {@code ctl} for people to read, as etcdctl does by default ({@code
 * --write-out=simple}).
 */
final class SimplePrinter extends Printer {
    private static final byte[] NEWLINE = {'\n'};

    private final Console console;
    private final boolean isHex;
    private final boolean isValueOnly;

    SimplePrinter(Console console, boolean isHex, boolean isValueOnly) {
        super("simple");
        this.console = console;
        this.isHex = isHex;
        this.isValueOnly = isValueOnly;
    }

    @Override
    public boolean isForPeople() {
        return true;
    }

    @Override
    public void confirmation(Message response, String sentence) {
        console.println(sentence);
    }

    // ---------------------------------------------------------------- keys

    private void printBytesLine(ByteString bytes) {
        if (isHex) {
            console.println(HexFormat.of().withPrefix("\\x").formatHex(bytes.toByteArray()));
        } else {
            console.write(bytes.toByteArray());
            console.write(NEWLINE);
        }
    }

    private void printKeyValue(KeyValue pair) {
        if (!isValueOnly) {
            printBytesLine(pair.getKey());
        }
        printBytesLine(pair.getValue());
    }

    @Override
    public void range(RangeResponse response) {
        response.getKvsList().forEach(this::printKeyValue);
    }

    @Override
    public void put(PutResponse response) {
        console.println("OK");
        if (response.hasPrevKv()) {
            printKeyValue(response.getPrevKv());
        }
    }

    @Override
    public void delete(DeleteRangeResponse response) {
        console.println(Long.toString(response.getDeleted()));
        response.getPrevKvsList().forEach(this::printKeyValue);
    }

    @Override
    public void txn(TxnResponse response) {
        console.println(response.getSucceeded() ? "SUCCESS" : "FAILURE");
        for (ResponseOp operation : response.getResponsesList()) {
            console.println("");
            switch (operation.getResponseCase()) {
                case RESPONSE_RANGE -> range(operation.getResponseRange());
                case RESPONSE_PUT -> put(operation.getResponsePut());
                case RESPONSE_DELETE_RANGE -> delete(operation.getResponseDeleteRange());
                case RESPONSE_TXN -> txn(operation.getResponseTxn());
                case RESPONSE_NOT_SET -> console.println("unexpected response");
            }
        }
    }

    @Override
    public void watch(WatchResponse response) {
        for (Event event : response.getEventsList()) {
            console.println(event.getType().name());
            if (event.hasPrevKv()) {
                printKeyValue(event.getPrevKv());
            }
            printKeyValue(event.getKv());
        }
    }

    // ---------------------------------------------------------------- leases

    @Override
    public void leaseGrant(LeaseGrantResponse response) {
        console.println(
                String.format(
                        Locale.ROOT,
                        "lease %016x granted with TTL(%ds)",
                        response.getID(),
                        response.getTTL()));
    }

    @Override
    public void leaseRevoke(long lease, LeaseRevokeResponse response) {
        console.println("lease %016x revoked".formatted(lease));
    }

    @Override
    public void leaseKeepAlive(LeaseKeepAliveResponse response) {
        console.println(
                String.format(
                        Locale.ROOT,
                        "lease %016x keepalived with TTL(%d)",
                        response.getID(),
                        response.getTTL()));
    }

    @Override
    public void leaseEnded(long lease) {
        console.println("lease %016x expired or revoked.".formatted(lease));
    }

    @Override
    public void leaseTimeToLive(LeaseTimeToLiveResponse response, boolean withKeys) {
        if (response.getGrantedTTL() == 0 && response.getTTL() == -1) {
            console.println("lease %016x already expired".formatted(response.getID()));
            return;
        }
        StringBuilder line =
                new StringBuilder(
                        String.format(
                                Locale.ROOT,
                                "lease %016x granted with TTL(%ds), remaining(%ds)",
                                response.getID(),
                                response.getGrantedTTL(),
                                response.getTTL()));
        if (withKeys) {
            StringJoiner keys = new StringJoiner(" ", ", attached keys([", "])");
            response.getKeysList().forEach(key -> keys.add(RawText.decode(key.toByteArray())));
            line.append(keys);
        }
        console.println(line.toString());
    }

    @Override
    public void leaseList(LeaseLeasesResponse response) {
        console.println("found " + response.getLeasesCount() + " leases");
        for (LeaseStatus lease : response.getLeasesList()) {
            console.println("%016x".formatted(lease.getID()));
        }
    }

    // ---------------------------------------------------------------- members and endpoints

    private void printRows(List<List<String>> rows) {
        rows.forEach(row -> console.println(String.join(", ", row)));
    }

    @Override
    public void memberList(MemberListResponse response) {
        printRows(response.getMembersList().stream().map(Rows::member).toList());
    }

    @Override
    public void memberAdd(MemberAddResponse response) {
        String role = response.getMember().getIsLearner() ? " as learner" : "";
        printMemberChange(
                response.getMember().getID(), "added" + role + " to", response.getHeader());
    }

    @Override
    public void memberRemove(long id, MemberRemoveResponse response) {
        printMemberChange(id, "removed from", response.getHeader());
    }

    @Override
    public void memberUpdate(long id, MemberUpdateResponse response) {
        printMemberChange(id, "updated in", response.getHeader());
    }

    @Override
    public void memberPromote(long id, MemberPromoteResponse response) {
        printMemberChange(id, "promoted in", response.getHeader());
    }

    private void printMemberChange(long id, String verb, ResponseHeader header) {
        console.println("Member %16x %s cluster %16x".formatted(id, verb, header.getClusterId()));
    }

    @Override
    public void endpointHealth(List<EndpointHealth> responses) {
        // These are etcdctl's texts. They speak of a proposal, although the check is a read.
        for (EndpointHealth health : responses) {
            if (health.error().isEmpty()) {
                console.println(
                        health.endpoint()
                                + " is healthy: successfully committed proposal: took = "
                                + GoDuration.format(health.tookNanos()));
            } else {
                console.error(
                        health.endpoint()
                                + " is unhealthy: failed to commit proposal: "
                                + health.error());
            }
        }
    }

    @Override
    public void endpointStatus(List<EndpointStatus> responses) {
        printRows(responses.stream().map(Rows::status).toList());
    }

    @Override
    public void endpointHash(List<EndpointHash> responses) {
        printRows(responses.stream().map(Rows::hash).toList());
    }

    @Override
    public void alarms(AlarmResponse response) {
        for (AlarmMember alarm : response.getAlarmsList()) {
            // Like etcdctl, omit an id of 0.
            String member =
                    alarm.getMemberID() == 0
                            ? ""
                            : "memberID:" + Long.toUnsignedString(alarm.getMemberID()) + " ";
            console.println(member + "alarm:" + alarm.getAlarm());
        }
    }

    @Override
    public void moveLeader(long from, long to, MoveLeaderResponse response) {
        console.println("Leadership transferred from %x to %x".formatted(from, to));
    }

    @Override
    public void downgrade(String step, DowngradeResponse response) {
        console.println("Downgrade " + step + " success, cluster version " + response.getVersion());
    }

    @Override
    public void upgrade(String target, DowngradeResponse response) {
        console.println(
                response.getVersion().equals(target)
                        ? "Cluster version is already " + target
                        : "Cluster version raised from " + response.getVersion() + " to " + target);
    }

    // ---------------------------------------------------------------- users and roles

    @Override
    public void authStatus(AuthStatusResponse response) {
        console.println("Authentication Status: " + response.getEnabled());
        console.println("AuthRevision: " + Long.toUnsignedString(response.getAuthRevision()));
    }

    @Override
    public void userGet(String user, AuthUserGetResponse response) {
        console.println("User: " + user);
        StringBuilder roles = new StringBuilder("Roles:");
        response.getRolesList().forEach(role -> roles.append(' ').append(role));
        console.println(roles.toString());
    }

    @Override
    public void userList(AuthUserListResponse response) {
        response.getUsersList().forEach(console::println);
    }

    @Override
    public void roleGet(String role, AuthRoleGetResponse response) {
        console.println("Role " + role);
        printPermissions("KV Read:", Permission.Type.READ, response.getPermList());
        printPermissions("KV Write:", Permission.Type.WRITE, response.getPermList());
    }

    private void printPermissions(
            String title, Permission.Type type, List<Permission> permissions) {
        console.println(title);
        for (Permission each : permissions) {
            if (each.getPermType() == type || each.getPermType() == Permission.Type.READWRITE) {
                console.println(
                        "\t" + PermissionText.rangeOrPrefix(each.getKey(), each.getRangeEnd()));
            }
        }
    }

    @Override
    public void roleList(AuthRoleListResponse response) {
        response.getRolesList().forEach(console::println);
    }
}
