package dev.plinth.server.clients.api;

import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.ReadView;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.apply.CancellationCheck;
import dev.plinth.server.state.apply.TxnExecutor;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.auth.RequestRights;
import dev.plinth.server.state.cluster.Versions;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;

/**
 * Protects a cluster that may have members of etcd before 3.7. It rejects a writing transaction
 * whose ranges would fail, before the transaction reaches the log.
 *
 * <p>If a transaction came through another member, etcd before 3.7 skips its ranges, including the
 * checks of their permissions and revisions. So it would execute the writes of a transaction that
 * this member rejects, and the members' data would differ from then on. This check uses a state
 * that was current when the request arrived.
 *
 * <p>Any thread. If the cluster has no such old member, this does not read the store.
 */
final class OldMemberCheck {
    private static final String FIRST_WITHOUT_FAULT = "3.7.0";

    private final LocalMember member;
    private final KeyValueStore store;
    private final AuthStore auth;
    private final RequestRights rights;
    private final TxnExecutor executor;

    OldMemberCheck(MemberState state, RequestRights rights, TxnExecutor executor) {
        this.member = state.member();
        this.store = state.store();
        this.auth = state.auth();
        this.rights = rights;
        this.executor = executor;
    }

    /** Whether a write has to pass {@link #check}. */
    boolean appliesTo(KvCall call) {
        boolean hasCheckedRange =
                call.isFastPath()
                        ? call.returnsPairs() && auth.isEnabled()
                        : call.message() instanceof TxnRequest txn && hasCheckedRange(txn);
        return hasCheckedRange && canBeOldMembers();
    }

    private boolean canBeOldMembers() {
        String version = member.clusterVersion();
        return version != null && Versions.compare(version, FIRST_WITHOUT_FAULT) < 0;
    }

    /**
     * Whether a range could be rejected, for its permissions or its revision. Ranges in nested
     * transactions do not matter, because old members do not skip them.
     */
    private boolean hasCheckedRange(TxnRequest request) {
        return hasCheckedRange(request.getSuccessList())
                || hasCheckedRange(request.getFailureList());
    }

    private boolean hasCheckedRange(List<RequestOp> branch) {
        for (RequestOp op : branch) {
            if (op.hasRequestRange()
                    && (auth.isEnabled() || op.getRequestRange().getRevision() != 0)) {
                return true;
            }
        }
        return false;
    }

    /**
     * Throws if the caller lacks a permission, or the transaction would fail on the present state.
     */
    void check(TxnRequest request, Caller caller, CancellationCheck cancellation)
            throws RefusedException {
        rights.check(request, caller);
        try (ReadView view = store.read()) {
            executor.check(request, view, cancellation);
        }
    }
}
