package dev.plinth.server.clients.api.kv;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.ReadView;
import dev.plinth.mvcc.quota.NamespaceQuotas;
import dev.plinth.server.clients.api.shared.SpaceCheck;
import dev.plinth.server.clients.budget.StoreMemory;
import dev.plinth.server.clients.call.CallGuard;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.apply.BackendQuota;
import dev.plinth.server.state.apply.NamespaceCheck;
import dev.plinth.server.state.apply.QuotaSwitch;
import dev.plinth.server.state.apply.RequestValidator;
import dev.plinth.server.state.apply.SimpleWrite;
import dev.plinth.server.state.apply.TxnExecutor;
import dev.plinth.server.state.auth.RequestRights;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;

/**
 * The steps of {@link Admission} that refuse a call, by throwing. None of them waits, and the
 * call's permit releases the little that they reserve. A rule that needs no state belongs in {@link
 * RequestValidator}. Any thread.
 */
final class AdmissionChecks {
    private static final ByteString QUOTA_KEY_PREFIX =
            ByteString.copyFromUtf8(NamespaceQuotas.SPACE);

    private final KeyValueStore store;
    private final StoreMemory storeMemory;
    private final ClientPolicy policy;
    private final CallGuard guard;
    private final SpaceCheck space;
    private final RequestValidator validator;
    private final RequestRights rights;
    private final OldMemberCheck oldMembers;
    private final QuotaSwitch quotaSwitch;
    private final NamespaceCheck prefixQuotas;

    AdmissionChecks(
            ServiceContext context, CallGuard guard, SpaceCheck space, TxnExecutor executor) {
        this.store = context.state().store();
        this.storeMemory = context.state().memory();
        this.policy = context.state().policy();
        this.guard = guard;
        this.space = space;
        this.validator = new RequestValidator(context.limits().txnOperationsMax());
        this.rights = new RequestRights(context.state().auth(), store.lessor());
        this.oldMembers = new OldMemberCheck(context.state(), rights, executor);
        this.quotaSwitch = context.state().alarms().quotaSwitch();
        this.prefixQuotas = new NamespaceCheck(store.quotas(), quotaSwitch::proposesExcess);
    }

    /** Whether this member enforces prefix quotas, or will once it has applied this write. */
    boolean enforcesPrefixQuotas(KvCall call) {
        return (call.addsPrefixQuota || !store.quotas().isEmpty()) && !quotaSwitch.isOff();
    }

    void checkPreconditions(KvCall call) throws RefusedException {
        boolean isSerializableRange =
                call.isRead()
                        && call.message() instanceof RangeRequest range
                        && range.getSerializable();
        guard.check(/* allowedOnLearner= */ isSerializableRange, call.call().headers());
    }

    /**
     * Refuses a write for which there is no room. It checks the database's quota, the store's
     * policy, and the memory for the key index and the leases.
     */
    void checkSpace(KvCall call) throws RefusedException {
        SimpleWrite simple = call.simpleWrite();
        if (simple != null) {
            space.check(simple.chargeBytes());
            if (simple.isPut()) {
                policy.checkPut();
                storeMemory.checkPut(simple.lease() != 0);
            }
        } else if (call.message() instanceof PutRequest put) {
            space.check(BackendQuota.chargeOf(put));
            policy.checkPut();
            storeMemory.check(put);
            reservePrefixQuotas(call, newPrefixQuotaBytes(put));
        } else if (call.message() instanceof TxnRequest txn) {
            space.check(BackendQuota.chargeOf(txn));
            if (policy.arePutsRefused() && StoreMemory.hasPut(txn)) {
                policy.checkPut();
            }
            storeMemory.check(txn);
            reservePrefixQuotas(call, newPrefixQuotaBytes(txn));
        }
    }

    private void reservePrefixQuotas(KvCall call, long bytes) throws RefusedException {
        if (bytes > 0) {
            call.addsPrefixQuota = true;
            call.permit().whenClosed(policy.reservePrefixQuotas(bytes));
        }
    }

    /** The heap for the prefix quotas that a transaction may add, in whichever branch. */
    private long newPrefixQuotaBytes(TxnRequest txn) {
        return Math.max(
                newPrefixQuotaBytes(txn.getSuccessList()),
                newPrefixQuotaBytes(txn.getFailureList()));
    }

    private long newPrefixQuotaBytes(List<RequestOp> branch) {
        long bytes = 0;
        for (int i = 0; i < branch.size(); i++) {
            RequestOp op = branch.get(i);
            if (op.hasRequestPut()) {
                bytes += newPrefixQuotaBytes(op.getRequestPut());
            } else if (op.hasRequestTxn()) {
                bytes += newPrefixQuotaBytes(op.getRequestTxn());
            }
        }
        return bytes;
    }

    /** A quota that exists adds nothing, so that it can change in a store that is full. */
    private long newPrefixQuotaBytes(PutRequest put) {
        if (!put.getKey().startsWith(QUOTA_KEY_PREFIX)) {
            return 0;
        }
        byte[] key = put.getKey().toByteArray();
        try (ReadView view = store.read()) {
            return ResponseSizes.countKeys(RangeQuery.ofKey(key), view) > 0
                    ? 0
                    : NamespaceQuotas.QUOTA_BYTES + key.length;
        }
    }

    /** Refuses an invalid request. Also sets {@code call.hasManyOperations} for a transaction. */
    void validate(KvCall call) throws RefusedException {
        if (call.isSimple()) {
            // SimpleWrite has accepted it, so it is valid.
            return;
        }
        switch (call.message()) {
            case RangeRequest range -> validator.check(range);
            case PutRequest put -> validator.check(put);
            case DeleteRangeRequest delete -> validator.check(delete);
            default -> {
                TxnRequest txn = (TxnRequest) call.message();
                call.hasManyOperations =
                        validator.checkOperations(txn) > Admission.SHORT_TXN_OPERATIONS;
                policy.checkTxn(txn);
            }
        }
    }

    /**
     * Checks the permissions of a transaction with very many operations, so that no further work is
     * wasted if it will be refused. The authoritative check of a write's permissions comes when the
     * write is applied.
     */
    void checkPermissionsEarly(KvCall call) throws RefusedException {
        if (call.hasManyOperations) {
            rights.check((TxnRequest) call.message(), call.caller);
        }
    }

    /** Refuses a transaction that writes the same key twice. */
    void checkOverlap(KvCall call) throws RefusedException {
        if (!call.isSimple() && call.message() instanceof TxnRequest txn) {
            validator.checkOverlap(txn);
        }
    }

    /**
     * Refuses a transaction that would make the members differ: applying it would fail here, but a
     * member of etcd before 3.7 would execute its writes.
     */
    void checkOldMembers(KvCall call) throws RefusedException {
        if (!call.isRead() && oldMembers.appliesTo(call)) {
            oldMembers.check((TxnRequest) call.message(), call);
        }
    }

    /**
     * Refuses a write that would exceed the quota of a key prefix. This early check only keeps such
     * writes from filling the log. The authoritative check comes when the write is applied.
     */
    void checkPrefixQuotas(KvCall call) throws RefusedException {
        if (call.isRead() || store.quotas().isEmpty()) {
            return;
        }
        // The view and the usage counts must belong to the same revision. If they do not, skip this
        // early check.
        long countedRevision = store.quotas().settledRevision();
        try (ReadView view = call.viewOf(store)) {
            if (view.revision() == countedRevision && call.message() instanceof PutRequest put) {
                rights.check(put, call.caller);
                prefixQuotas.check(put, view);
            } else if (view.revision() == countedRevision
                    && call.message() instanceof TxnRequest txn) {
                rights.check(txn, call.caller);
                prefixQuotas.check(txn, view, call);
            }
        } catch (RefusedException refusal) {
            if (store.quotas().settledRevision() != countedRevision) {
                // The counts have changed meanwhile, so the refusal may be wrong.
                return;
            }
            if (call.isCaughtUp && refusal.error() == EtcdError.NAMESPACE_QUOTA_EXCEEDED) {
                // Only the second refusal counts for the metric. After the first, Admission lets
                // the member catch up, and repeats this check.
                store.quotas().refused();
            }
            throw refusal;
        }
    }
}
