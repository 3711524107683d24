package dev.plinth.server.clients.api;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.mvcc.ReadView;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.Barrier;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.result.RefusedException;
import org.jspecify.annotations.Nullable;

/**
 * Rejects writes that would exceed the quota of a key prefix (a namespace), so that they do not
 * fill the log. This is only an early check: whether a write fits is decided when it is applied.
 *
 * <p>This member may be behind the others, and someone may just have raised the limit or deleted
 * keys. So if a write does not seem to fit, we first catch up with everything committed so far, and
 * then check again.
 *
 * <p>Any thread. Without quotas, this costs one read of a field. For a write that fits, it costs
 * one key lookup.
 */
final class NamespaceGate {
    /** Throws if a write would exceed a quota. */
    interface Check {
        void run(ReadView view) throws RefusedException;
    }

    /** Passes a write on to the log. */
    interface Proposal {
        void run() throws RefusedException;
    }

    private final LocalMember member;
    private final KeyValueStore store;

    NamespaceGate(LocalMember member, KeyValueStore store) {
        this.member = member;
        this.store = store;
    }

    /** Proposes a write, or responds to the call with an error if the write exceeds a quota. */
    void pass(UnaryCall call, Check check, Proposal proposal) throws RefusedException {
        if (store.quotas().isEmpty() || refusal(check) == null) {
            proposal.run();
            return;
        }
        member.readBarrier(Barrier.of(() -> checkAgain(call, check, proposal), call::refuse));
    }

    private void checkAgain(UnaryCall call, Check check, Proposal proposal) {
        try {
            RefusedException refusal = refusal(check);
            if (refusal == null) {
                proposal.run();
                return;
            }
            if (refusal.error() == EtcdError.NAMESPACE_QUOTA_EXCEEDED) {
                store.quotas().refused();
            }
            call.refuse(refusal);
        } catch (RefusedException refused) {
            call.refuse(refused);
        } catch (RuntimeException e) {
            call.failUnexpectedly(e);
        }
    }

    /**
     * Returns the error that the write would get; null if the write fits, or if other writes
     * changed the usage of the quotas during the check. In that case, applying the write decides.
     */
    private @Nullable RefusedException refusal(Check check) {
        long countedRevision = store.quotas().settledRevision();
        try (ReadView view = store.read()) {
            // The view and the usage counts must belong to the same revision.
            if (view.revision() == countedRevision) {
                check.run(view);
            }
            return null;
        } catch (RefusedException refused) {
            return store.quotas().settledRevision() == countedRevision ? refused : null;
        }
    }
}
