package dev.plinth.tools.print;

import com.google.protobuf.Message;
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
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveResponse;
import dev.plinth.api.etcdserverpb.MemberAddResponse;
import dev.plinth.api.etcdserverpb.MemberListResponse;
import dev.plinth.api.etcdserverpb.MemberPromoteResponse;
import dev.plinth.api.etcdserverpb.MemberRemoveResponse;
import dev.plinth.api.etcdserverpb.MemberUpdateResponse;
import dev.plinth.api.etcdserverpb.MoveLeaderResponse;
import dev.plinth.api.etcdserverpb.PutResponse;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.cli.ToolFailure;
import java.util.List;

/**
 * Prints the responses of {@code plinth ctl} in one format of {@code --write-out}. Most methods
 * call {@link #printMessage} unless a format overrides them. If a format does not support a
 * response, the command fails with exit code 4.
 */
public abstract class Printer {
    private final String format;

    Printer(String format) {
        this.format = format;
    }

    /** The error for a format that does not support a response. */
    final ToolFailure unsupported() {
        return new ToolFailure(ToolFailure.BAD_FEATURE, format + " not supported as output format");
    }

    /**
     * Prints a response of any type. By default, this fails as unsupported; JSON and protobuf
     * override it.
     */
    void printMessage(Message response) throws ToolFailure {
        throw unsupported();
    }

    /**
     * Prints a response that has only a header. The simple format prints {@code sentence} instead.
     */
    public void confirmation(Message response, String sentence) throws ToolFailure {
        printMessage(response);
    }

    public void range(RangeResponse response) throws ToolFailure {
        printMessage(response);
    }

    public void put(PutResponse response) throws ToolFailure {
        printMessage(response);
    }

    public void delete(DeleteRangeResponse response) throws ToolFailure {
        printMessage(response);
    }

    public void txn(TxnResponse response) throws ToolFailure {
        printMessage(response);
    }

    /** Prints a response of a watch, which may be the one that cancels it. */
    public void watch(WatchResponse response) throws ToolFailure {
        printMessage(response);
    }

    public void leaseGrant(LeaseGrantResponse response) throws ToolFailure {
        throw unsupported();
    }

    public void leaseRevoke(long lease, LeaseRevokeResponse response) throws ToolFailure {
        printMessage(response);
    }

    public void leaseKeepAlive(LeaseKeepAliveResponse response) throws ToolFailure {
        throw unsupported();
    }

    public void leaseTimeToLive(LeaseTimeToLiveResponse response, boolean withKeys)
            throws ToolFailure {
        throw unsupported();
    }

    public void leaseList(LeaseLeasesResponse response) throws ToolFailure {
        throw unsupported();
    }

    /** Reports that a lease can no longer be renewed. Only the simple format prints anything. */
    public void leaseEnded(long lease) {}

    public void memberList(MemberListResponse response) throws ToolFailure {
        printMessage(response);
    }

    public void memberAdd(MemberAddResponse response) throws ToolFailure {
        printMessage(response);
    }

    /**
     * Whether people read this format. A command may then add hints, or leave out an empty table.
     */
    public boolean isForPeople() {
        return false;
    }

    public void memberRemove(long id, MemberRemoveResponse response) throws ToolFailure {
        printMessage(response);
    }

    public void memberUpdate(long id, MemberUpdateResponse response) throws ToolFailure {
        printMessage(response);
    }

    public void memberPromote(long id, MemberPromoteResponse response) throws ToolFailure {
        printMessage(response);
    }

    public void endpointHealth(List<EndpointHealth> responses) throws ToolFailure {
        throw unsupported();
    }

    public void endpointStatus(List<EndpointStatus> responses) throws ToolFailure {
        throw unsupported();
    }

    public void endpointHash(List<EndpointHash> responses) throws ToolFailure {
        throw unsupported();
    }

    public void alarms(AlarmResponse response) throws ToolFailure {
        printMessage(response);
    }

    public void moveLeader(long from, long to, MoveLeaderResponse response) throws ToolFailure {
        printMessage(response);
    }

    /**
     * Prints the response to a step of a downgrade: {@code validate}, {@code enable} or {@code
     * cancel}.
     */
    public void downgrade(String step, DowngradeResponse response) throws ToolFailure {
        printMessage(response);
    }

    /**
     * Prints the result of raising the cluster version to {@code target}. An upgrade uses the
     * Downgrade call too, and its response has the version from before.
     */
    public void upgrade(String target, DowngradeResponse response) throws ToolFailure {
        printMessage(response);
    }

    public void authStatus(AuthStatusResponse response) throws ToolFailure {
        printMessage(response);
    }

    public void userGet(String user, AuthUserGetResponse response) throws ToolFailure {
        printMessage(response);
    }

    public void userList(AuthUserListResponse response) throws ToolFailure {
        printMessage(response);
    }

    public void roleGet(String role, AuthRoleGetResponse response) throws ToolFailure {
        printMessage(response);
    }

    public void roleList(AuthRoleListResponse response) throws ToolFailure {
        printMessage(response);
    }
}
