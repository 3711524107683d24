package dev.plinth.server.audit;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.authpb.Permission;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AuthRoleAddRequest;
import dev.plinth.api.etcdserverpb.AuthRoleDeleteRequest;
import dev.plinth.api.etcdserverpb.AuthRoleGetRequest;
import dev.plinth.api.etcdserverpb.AuthRoleGrantPermissionRequest;
import dev.plinth.api.etcdserverpb.AuthRoleRevokePermissionRequest;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserChangePasswordRequest;
import dev.plinth.api.etcdserverpb.AuthUserDeleteRequest;
import dev.plinth.api.etcdserverpb.AuthUserGetRequest;
import dev.plinth.api.etcdserverpb.AuthUserGrantRoleRequest;
import dev.plinth.api.etcdserverpb.AuthUserRevokeRoleRequest;
import dev.plinth.api.etcdserverpb.CompactionRequest;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.DeleteRangeResponse;
import dev.plinth.api.etcdserverpb.DowngradeRequest;
import dev.plinth.api.etcdserverpb.LeaseGrantRequest;
import dev.plinth.api.etcdserverpb.LeaseGrantResponse;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveRequest;
import dev.plinth.api.etcdserverpb.LeaseRevokeRequest;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveRequest;
import dev.plinth.api.etcdserverpb.MemberAddRequest;
import dev.plinth.api.etcdserverpb.MemberAddResponse;
import dev.plinth.api.etcdserverpb.MemberPromoteRequest;
import dev.plinth.api.etcdserverpb.MemberRemoveRequest;
import dev.plinth.api.etcdserverpb.MemberUpdateRequest;
import dev.plinth.api.etcdserverpb.MoveLeaderRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.api.etcdserverpb.WatchCreateRequest;
import java.util.List;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Adds the subject of a request to a line of the audit log: keys, a lease, a member, a user or a
 * role.
 */
final class AuditSubject {
    private static final ByteString NO_END = ByteString.EMPTY;

    private AuditSubject() {}

    /**
     * Adds the fields for a request to {@code line}.
     *
     * @param response null if the call has failed, or its response has only a header
     */
    static void describe(
            MessageLite request, @Nullable MessageLite response, AuditLineBuilder line) {
        switch (request) {
            case PutRequest put ->
                    line.id("lease", put.getLease()).key("put", put.getKey(), NO_END);
            case DeleteRangeRequest delete ->
                    line.key("delete", delete.getKey(), delete.getRangeEnd());
            case RangeRequest range -> line.key("get", range.getKey(), range.getRangeEnd());
            case WatchCreateRequest watch -> line.key("watch", watch.getKey(), watch.getRangeEnd());
            case TxnRequest txn -> describeTransaction(txn, response, line);
            case CompactionRequest compaction -> line.number("to", compaction.getRevision());
            case LeaseGrantRequest grant ->
                    line.id(
                                    "lease",
                                    response instanceof LeaseGrantResponse granted
                                            ? granted.getID()
                                            : grant.getID())
                            .number("ttl", grant.getTTL());
            case LeaseRevokeRequest revoke -> line.id("lease", revoke.getID());
            case LeaseKeepAliveRequest renewal -> line.id("lease", renewal.getID());
            case LeaseTimeToLiveRequest question -> line.id("lease", question.getID());
            default -> {
                describeClusterCall(request, response, line);
                describeAuthCall(request, line);
            }
        }
        if (response instanceof DeleteRangeResponse deletion) {
            line.number("deleted", deletion.getDeleted());
        }
    }

    private static void describeTransaction(
            TxnRequest txn, @Nullable MessageLite response, AuditLineBuilder line) {
        if (response instanceof TxnResponse txnResponse) {
            line.flag("succeeded", txnResponse.getSucceeded());
            addWrites(txn, txnResponse, line);
        } else {
            addAllKeys(txn, line);
        }
        if (!line.hasKeys()) {
            // Without any other keys, the compared ones show what the transaction was about.
            addComparedKeys(txn, line);
        }
    }

    /** Adds the writes of the branches that were taken. */
    private static void addWrites(TxnRequest txn, TxnResponse txnResponse, AuditLineBuilder line) {
        List<RequestOp> branch =
                txnResponse.getSucceeded() ? txn.getSuccessList() : txn.getFailureList();
        for (int i = 0; i < branch.size(); i++) {
            RequestOp operation = branch.get(i);
            if (operation.hasRequestTxn()) {
                addWrites(
                        operation.getRequestTxn(),
                        txnResponse.getResponses(i).getResponseTxn(),
                        line);
            } else if (!operation.hasRequestRange()) {
                addOperation(operation, line);
            }
        }
    }

    /** Adds the keys of both branches and of the comparisons, because the branch is not known. */
    private static void addAllKeys(TxnRequest txn, AuditLineBuilder line) {
        txn.getSuccessList().forEach(operation -> addOperation(operation, line));
        txn.getFailureList().forEach(operation -> addOperation(operation, line));
        addComparedKeys(txn, line);
    }

    private static void addComparedKeys(TxnRequest txn, AuditLineBuilder line) {
        for (Compare compare : txn.getCompareList()) {
            line.key("compare", compare.getKey(), compare.getRangeEnd());
        }
    }

    private static void addOperation(RequestOp operation, AuditLineBuilder line) {
        switch (operation.getRequestCase()) {
            case REQUEST_PUT -> line.key("put", operation.getRequestPut().getKey(), NO_END);
            case REQUEST_DELETE_RANGE ->
                    describe(operation.getRequestDeleteRange(), /* response= */ null, line);
            case REQUEST_RANGE -> describe(operation.getRequestRange(), /* response= */ null, line);
            case REQUEST_TXN -> addAllKeys(operation.getRequestTxn(), line);
            case REQUEST_NOT_SET -> {}
        }
    }

    private static void describeClusterCall(
            MessageLite request, @Nullable MessageLite response, AuditLineBuilder line) {
        switch (request) {
            case MemberAddRequest add ->
                    line.id(
                                    "member",
                                    response instanceof MemberAddResponse added
                                            ? added.getMember().getID()
                                            : 0)
                            .text("urls", urls(add.getPeerURLsList()))
                            .flag("learner", add.getIsLearner());
            case MemberUpdateRequest update ->
                    line.id("member", update.getID()).text("urls", urls(update.getPeerURLsList()));
            case MemberRemoveRequest remove -> line.id("member", remove.getID());
            case MemberPromoteRequest promote -> line.id("member", promote.getID());
            case MoveLeaderRequest move -> line.id("member", move.getTargetID());
            case AlarmRequest alarm ->
                    line.text("action", alarm.getAction().name())
                            .text("alarm", alarm.getAlarm().name())
                            .id("member", alarm.getMemberID());
            case DowngradeRequest downgrade ->
                    line.text("action", downgrade.getAction().name())
                            .text("version", downgrade.getVersion());
            default -> {}
        }
    }

    /** Joins URLs without the part up to {@code @}, which may contain a password. */
    private static String urls(List<String> urls) {
        return urls.stream()
                .map(url -> url.substring(url.lastIndexOf('@') + 1))
                .collect(Collectors.joining(","));
    }

    private static void describeAuthCall(MessageLite request, AuditLineBuilder line) {
        switch (request) {
            case AuthUserAddRequest add -> line.text("name", add.getName());
            case AuthUserGetRequest get -> line.text("name", get.getName());
            case AuthUserDeleteRequest delete -> line.text("name", delete.getName());
            case AuthUserChangePasswordRequest change -> line.text("name", change.getName());
            case AuthUserGrantRoleRequest grant ->
                    line.text("name", grant.getUser()).text("role", grant.getRole());
            case AuthUserRevokeRoleRequest revoke ->
                    line.text("name", revoke.getName()).text("role", revoke.getRole());
            case AuthRoleAddRequest add -> line.text("role", add.getName());
            case AuthRoleGetRequest get -> line.text("role", get.getRole());
            case AuthRoleDeleteRequest delete -> line.text("role", delete.getRole());
            case AuthRoleGrantPermissionRequest grant -> {
                Permission permission = grant.getPerm();
                line.text("role", grant.getName())
                        .text("permission", permission.getPermType().name())
                        .key("grant", permission.getKey(), permission.getRangeEnd());
            }
            case AuthRoleRevokePermissionRequest revoke ->
                    line.text("role", revoke.getRole())
                            .key("revoke", revoke.getKey(), revoke.getRangeEnd());
            default -> {}
        }
    }
}
