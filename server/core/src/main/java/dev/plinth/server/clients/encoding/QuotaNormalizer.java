package dev.plinth.server.clients.encoding;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.quota.NamespaceQuotas;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Removes the space before a unit from the values of prefix quotas: {@code bytes=64 Mi} becomes
 * {@code bytes=64Mi}. Each member parses the value when it applies the entry, and a member that
 * runs Plinth 0.4.0 would ignore a quota with that space. So the space must not get into the log.
 *
 * <p>A request without such a value costs one look at the key of each put.
 */
public final class QuotaNormalizer {
    /** A put of a key with this prefix sets a quota. */
    private static final ByteString QUOTA_KEY_PREFIX =
            ByteString.copyFromUtf8(NamespaceQuotas.SPACE);

    private static final Pattern SPACE_BEFORE_UNIT = Pattern.compile("(?<=\\d)[ \\t]++(?=[KMGT]i)");

    private QuotaNormalizer() {}

    /** Returns a copy of the request without these spaces; null if it needs no correction. */
    public static @Nullable Message corrected(Message request) {
        return switch (request) {
            case PutRequest put -> correctedPut(put);
            case TxnRequest txn -> correctedTxn(txn);
            default -> null;
        };
    }

    private static @Nullable PutRequest correctedPut(PutRequest put) {
        if (!put.getKey().startsWith(QUOTA_KEY_PREFIX)) {
            return null;
        }
        String value =
                SPACE_BEFORE_UNIT.matcher(put.getValue().toString(ISO_8859_1)).replaceAll("");
        return value.length() == put.getValue().size()
                ? null
                : put.toBuilder().setValue(ByteString.copyFrom(value, ISO_8859_1)).build();
    }

    private static @Nullable TxnRequest correctedTxn(TxnRequest txn) {
        TxnRequest.Builder changed = null;
        for (int i = 0; i < txn.getSuccessCount(); i++) {
            RequestOp op = correctedOp(txn.getSuccess(i));
            if (op != null) {
                changed = (changed == null ? txn.toBuilder() : changed).setSuccess(i, op);
            }
        }
        for (int i = 0; i < txn.getFailureCount(); i++) {
            RequestOp op = correctedOp(txn.getFailure(i));
            if (op != null) {
                changed = (changed == null ? txn.toBuilder() : changed).setFailure(i, op);
            }
        }
        return changed == null ? null : changed.build();
    }

    private static @Nullable RequestOp correctedOp(RequestOp op) {
        if (op.hasRequestTxn()) {
            TxnRequest txn = correctedTxn(op.getRequestTxn());
            return txn == null ? null : RequestOp.newBuilder().setRequestTxn(txn).build();
        }
        PutRequest put = op.hasRequestPut() ? correctedPut(op.getRequestPut()) : null;
        return put == null ? null : RequestOp.newBuilder().setRequestPut(put).build();
    }
}
