package dev.plinth.server.clients.api.kv;

import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.ReadView;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.apply.TxnExecutor;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.auth.RequestRights;
import dev.plinth.server.state.cluster.Versions;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;

/**
 * Protects a cluster that may have members of etcd before 3.7. It rejects a writing transaction
 * whose ranges would fail, before the transaction reaches the log.
 *
 * <p>When an etcd before 3.7 applies a transaction that another member has proposed, it skips the
 * ranges, including the checks of their permissions and revisions. So it would execute the writes
 * of a transaction that this member rejects, and the members' data would differ from then on. This
 * check uses a state that was current when the request arrived.
 *
 * <p>Any thread. If the cluster has no such old member, this does not read the store.
 */
final class OldMemberCheck {
    private static final String FIRST_FIXED_VERSION = "3.7.0";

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
        boolean mayRejectRange =
                call.isSimple()
                        ? call.returnsPairs() && auth.isEnabled()
                        : call.message() instanceof TxnRequest txn && mayRejectRange(txn);
        return mayRejectRange && mayHaveOldMembers();
    }

    private boolean mayHaveOldMembers() {
        String version = member.clusterVersion();
        return version != null && Versions.compare(version, FIRST_FIXED_VERSION) < 0;
    }

    /**
     * Whether a range could be rejected, for its permissions or its revision. Ranges in nested
     * transactions do not matter, because old members do not skip them.
     */
    private boolean mayRejectRange(TxnRequest request) {
        return mayRejectRange(request.getSuccessList()) || mayRejectRange(request.getFailureList());
    }

    private boolean mayRejectRange(List<RequestOp> branch) {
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
    void check(TxnRequest request, KvCall call) throws RefusedException {
        rights.check(request, call.caller);
        try (ReadView view = call.viewOf(store)) {
            executor.check(request, view, call);
        }
    }
}
