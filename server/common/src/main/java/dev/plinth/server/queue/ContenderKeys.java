package dev.plinth.server.queue;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.DeleteRangeRequest;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeRequest.SortOrder;
import dev.plinth.api.etcdserverpb.RangeRequest.SortTarget;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.api.etcdserverpb.TxnResponse;
import dev.plinth.server.key.KeyBytes;

/**
 * The keys of all clients that compete for a lock or an election, and the requests that read and
 * change them. Each key is {@code name/lease}, where the name is that of the lock or election, and
 * the lease is in hexadecimal. The key that was created first belongs to the owner or leader.
 */
public final class ContenderKeys {
    private final ByteString prefix;

    /** The keys for the lock or election with this name. */
    public ContenderKeys(ByteString name) {
        this.prefix = name.concat(ByteString.copyFrom("/", US_ASCII));
    }

    /** The start of every key: the name and a slash. */
    public ByteString prefix() {
        return prefix;
    }

    /** The first key after all keys with the prefix, for use as the end of a range. */
    public ByteString end() {
        return KeyBytes.prefixEnd(prefix);
    }

    /** A contender's key. A negative lease id is written with a minus sign, like in etcd. */
    public ByteString key(long lease) {
        String hex = lease < 0 ? "-" + Long.toHexString(-lease) : Long.toHexString(lease);
        return prefix.concat(ByteString.copyFrom(hex, US_ASCII));
    }

    /** A request for the contender that was created first. */
    public RangeRequest oldest() {
        return first(SortOrder.ASCEND).build();
    }

    /** A request for the newest contender among those created before a revision. */
    public RangeRequest newestBefore(long createRevision) {
        return first(SortOrder.DESCEND).setMaxCreateRevision(createRevision - 1).build();
    }

    private RangeRequest.Builder first(SortOrder order) {
        return RangeRequest.newBuilder()
                .setKey(prefix)
                .setRangeEnd(end())
                .setLimit(1)
                .setSortTarget(SortTarget.CREATE)
                .setSortOrder(order);
    }

    /** A transaction that creates a contender's key or, if it already exists, reads it. */
    public static TxnRequest.Builder entry(ByteString key, ByteString value, long lease) {
        return TxnRequest.newBuilder()
                .addCompare(created(key, 0))
                .addSuccess(put(key, value, lease))
                .addFailure(
                        RequestOp.newBuilder()
                                .setRequestRange(RangeRequest.newBuilder().setKey(key)));
    }

    /** The revision at which the key of an {@link #entry} was created, now or earlier. */
    public static long createRevision(TxnResponse entered) {
        return entered.getSucceeded()
                ? entered.getHeader().getRevision()
                : entered.getResponses(0).getResponseRange().getKvs(0).getCreateRevision();
    }

    /**
     * A compare that succeeds if the key was created at this revision. 0 means that the key does
     * not exist.
     */
    public static Compare created(ByteString key, long revision) {
        return Compare.newBuilder()
                .setKey(key)
                .setTarget(Compare.CompareTarget.CREATE)
                .setResult(Compare.CompareResult.EQUAL)
                .setCreateRevision(revision)
                .build();
    }

    /** Writes a contender's key. */
    public static RequestOp put(ByteString key, ByteString value, long lease) {
        return RequestOp.newBuilder()
                .setRequestPut(PutRequest.newBuilder().setKey(key).setValue(value).setLease(lease))
                .build();
    }

    /** Deletes a contender's key. */
    public static RequestOp deletion(ByteString key) {
        return RequestOp.newBuilder()
                .setRequestDeleteRange(DeleteRangeRequest.newBuilder().setKey(key))
                .build();
    }
}
