package dev.plinth.server.state.auth;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.lease.KeysToCheck;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.server.state.result.RefusedException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Checks the permissions for each request on keys and leases.
 *
 * <p>A transaction needs the permissions for all its compares and for the operations of both
 * branches, taken or not. To attach a key to a lease or to use the lease, the caller needs write
 * permission for all keys that are already attached, because they are deleted with the lease. Any
 * thread may use this class.
 */
public final class RequestRights {
    private final AuthStore auth;
    private final Lessor lessor;

    /** Uses the lessor to find the keys of leases. */
    public RequestRights(AuthStore auth, Lessor lessor) {
        this.auth = auth;
        this.lessor = lessor;
    }

    /** Throws unless the caller may execute the range. */
    public void check(RangeRequest request, Caller caller) throws RefusedException {
        auth.checkRead(caller, request.getKey(), request.getRangeEnd());
    }

    /** Throws unless the caller may execute the put. */
    public void check(PutRequest request, Caller caller) throws RefusedException {
        if (auth.isEnabled()) {
            checkPut(request.getKey(), request.getLease(), request.getPrevKv(), caller);
        }
    }

    /**
     * Throws unless the caller may put the key with this lease. If the request also reads the key,
     * the caller must be allowed to read it too.
     */
    public void checkPut(byte[] key, long lease, boolean alsoReads, Caller caller)
            throws RefusedException {
        if (auth.isEnabled()) {
            checkPut(UnsafeByteOperations.unsafeWrap(key), lease, alsoReads, caller);
        }
    }

    private void checkPut(ByteString key, long lease, boolean alsoReads, Caller caller)
            throws RefusedException {
        auth.checkWrite(caller, key, ByteString.EMPTY);
        if (lease != 0) {
            checkLease(lease, caller);
        }
        if (alsoReads) {
            auth.checkRead(caller, key, ByteString.EMPTY);
        }
    }

    /** Throws unless the caller may execute the delete. */
    public void check(DeleteRangeRequest request, Caller caller) throws RefusedException {
        auth.checkWrite(caller, request.getKey(), request.getRangeEnd());
        if (request.getPrevKv()) {
            auth.checkRead(caller, request.getKey(), request.getRangeEnd());
        }
    }

    /** Throws unless the caller may execute every part of the transaction. */
    public void check(TxnRequest request, Caller caller) throws RefusedException {
        if (auth.isEnabled()) {
            check(request, caller, new HashSet<>());
        }
    }

    /** Checks the keys of each lease only once, however many puts attach to it. */
    private void check(TxnRequest request, Caller caller, Set<Long> checkedLeases)
            throws RefusedException {
        for (Compare compare : request.getCompareList()) {
            auth.checkRead(caller, compare.getKey(), compare.getRangeEnd());
        }
        check(request.getSuccessList(), caller, checkedLeases);
        check(request.getFailureList(), caller, checkedLeases);
    }

    private void check(List<RequestOp> branch, Caller caller, Set<Long> checkedLeases)
            throws RefusedException {
        for (RequestOp op : branch) {
            switch (op.getRequestCase()) {
                case REQUEST_RANGE -> check(op.getRequestRange(), caller);
                case REQUEST_PUT -> {
                    PutRequest put = op.getRequestPut();
                    // Pass 0 for a lease that has been checked already, so that checkPut skips it.
                    long lease = checkedLeases.add(put.getLease()) ? put.getLease() : 0;
                    checkPut(put.getKey(), lease, put.getPrevKv(), caller);
                }
                case REQUEST_DELETE_RANGE -> check(op.getRequestDeleteRange(), caller);
                case REQUEST_TXN -> check(op.getRequestTxn(), caller, checkedLeases);
                case REQUEST_NOT_SET -> {}
            }
        }
    }

    /**
     * Throws unless the caller may write all keys of the lease. A lease without keys passes for any
     * caller, as it does when etcd applies an entry. The API layer has already refused callers
     * without a user.
     *
     * <p>The lessor remembers which caller has passed the check for which keys. Otherwise, each put
     * to a lease with many keys would check all of them on the apply loop.
     */
    public void checkLease(long leaseId, Caller caller) throws RefusedException {
        if (!auth.isEnabled() || auth.isRoot(caller)) {
            return;
        }
        // A remembered check is only valid at the current auth revision, within which permissions
        // do not change. An external issuer's token may name a later revision. Such a caller is
        // looked up as NOBODY, for whom nothing is remembered, so all keys are checked.
        boolean isCurrent = caller.authRevision() == auth.revision();
        KeysToCheck unchecked = lessor.keysToCheck(leaseId, isCurrent ? caller : Caller.NOBODY);
        for (byte[] key : unchecked.keys()) {
            auth.checkWrite(caller, UnsafeByteOperations.unsafeWrap(key), ByteString.EMPTY);
        }
        if (isCurrent) {
            lessor.passed(caller, unchecked);
        }
    }

    /** Throws unless the caller may read all keys of the lease. */
    public void checkLeaseRead(long leaseId, Caller caller) throws RefusedException {
        if (!auth.isEnabled() || auth.isRoot(caller)) {
            return;
        }
        for (byte[] key : lessor.keysOf(leaseId)) {
            auth.checkRead(caller, UnsafeByteOperations.unsafeWrap(key), ByteString.EMPTY);
        }
    }
}
