package dev.plinth.server.state.apply;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.ReadView;
import dev.plinth.mvcc.quota.LiveKeys;
import dev.plinth.mvcc.quota.NamespaceQuotas;
import dev.plinth.mvcc.quota.NamespaceUsage;
import dev.plinth.mvcc.quota.PlannedChanges;
import dev.plinth.mvcc.quota.QuotaExcess;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.text.JsonStrings;
import java.util.Locale;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Rejects writes that would exceed the quota of a key prefix, which the code calls a namespace.
 * Writes that do not increase the usage are always allowed.
 *
 * <p>This class has no state of its own. A write is checked when its entry is applied, against the
 * view of the store that it is about to change. It may also be checked before it is proposed,
 * against any view. The result depends only on the view, its usage counts and the {@link
 * QuotaSwitch}, so all members decide the same way.
 */
public final class NamespaceCheck {
    private final NamespaceQuotas quotas;
    private final BooleanSupplier isOff;

    /** Creates a check for the quotas of a store. */
    public NamespaceCheck(NamespaceQuotas quotas) {
        this(quotas, () -> false);
    }

    /**
     * Creates a check that allows everything while {@code isOff} holds; see {@link QuotaSwitch}.
     */
    public NamespaceCheck(NamespaceQuotas quotas, BooleanSupplier isOff) {
        this.quotas = quotas;
        this.isOff = isOff;
    }

    /** Checks a put outside a transaction. */
    public void check(PutRequest request, ReadView view) throws RefusedException {
        byte[] key = quotas.isEmpty() ? null : request.getKey().toByteArray();
        // With ignore_value, the pair keeps its size.
        if (key == null || request.getIgnoreValue() || !quotas.concerns(key)) {
            return;
        }
        long sizeBefore = view.liveKeys().sizeOf(key);
        refuseIfExceeded(
                quotas.excess(key, sizeBefore, (long) key.length + request.getValue().size()));
    }

    /** Checks a transaction, following the branches that its compares choose in this view. */
    public void check(TxnRequest request, ReadView view, CancellationCheck cancellation)
            throws RefusedException {
        if (!quotas.isEmpty()) {
            check(request, view, TxnPath.choose(request, view, cancellation));
        }
    }

    /**
     * Checks a transaction as a whole: only the usage at its end matters. Deletions are only
     * counted if the puts do not fit without them. {@code path} has the branches that the compares
     * have chosen.
     */
    void check(TxnRequest request, ReadView view, TxnPath path) throws RefusedException {
        if (quotas.isEmpty()) {
            return;
        }
        LiveKeys keys = view.liveKeys();
        if (excess(request, path, keys, /* withDeletions= */ false) != null) {
            refuseIfExceeded(excess(request, path, keys, /* withDeletions= */ true));
        }
    }

    /**
     * Returns the quota that the transaction would exceed, or null. Rewinds {@code path}
     * afterwards, so that it can be followed again.
     */
    private @Nullable QuotaExcess excess(
            TxnRequest request, TxnPath path, LiveKeys keys, boolean withDeletions) {
        PlannedChanges changes = quotas.plan(keys);
        plan(request, path, changes, withDeletions);
        path.rewind();
        return changes.excess();
    }

    private static void plan(
            TxnRequest request, TxnPath path, PlannedChanges changes, boolean withDeletions) {
        for (RequestOp op : TxnPath.branch(request, path.nextSucceeded())) {
            switch (op.getRequestCase()) {
                case REQUEST_PUT -> {
                    PutRequest put = op.getRequestPut();
                    if (!put.getIgnoreValue()) {
                        changes.put(put.getKey().toByteArray(), put.getValue().size());
                    }
                }
                case REQUEST_DELETE_RANGE -> {
                    DeleteRangeRequest delete = op.getRequestDeleteRange();
                    if (withDeletions) {
                        changes.delete(
                                delete.getKey().toByteArray(),
                                RangeQueries.end(delete.getRangeEnd()));
                    }
                }
                case REQUEST_TXN -> plan(op.getRequestTxn(), path, changes, withDeletions);
                case REQUEST_RANGE, REQUEST_NOT_SET -> {}
            }
        }
    }

    private void refuseIfExceeded(@Nullable QuotaExcess excess) throws RefusedException {
        if (excess != null && !isOff.getAsBoolean()) {
            throw RefusedException.of(EtcdError.NAMESPACE_QUOTA_EXCEEDED, text(excess));
        }
    }

    private static String text(QuotaExcess excess) {
        NamespaceUsage usage = excess.usage();
        boolean isBytes = usage.bytesExceededBy(excess.bytesMore());
        return String.format(
                Locale.ROOT,
                "quota of prefix %s exceeded: %d %s used, %d more wanted, limit %d",
                JsonStrings.quote(ByteString.copyFrom(usage.prefix()).toStringUtf8()),
                isBytes ? usage.bytes() : usage.keys(),
                isBytes ? "bytes" : "keys",
                isBytes ? excess.bytesMore() : excess.keysMore(),
                isBytes ? usage.limits().bytesMax() : usage.limits().keysMax());
    }
}
