package dev.plinth.server.state.apply;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeQuery.KeysOnly;
import dev.plinth.mvcc.RangeQuery.RevisionFilter;
import dev.plinth.mvcc.RangeQuery.SortOrder;
import dev.plinth.mvcc.RangeQuery.SortTarget;
import dev.plinth.mvcc.RangeResult;
import java.util.Arrays;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Converts clients' range requests to queries of the store. It also derives other queries from
 * these, such as the query for one piece of a long range.
 */
public final class RangeQueries {
    private static final byte[] OPEN_END = {};

    private RangeQueries() {}

    public static RangeQuery of(RangeRequest request) {
        return of(request, request.getKey(), request.getLimit(), request.getRevision());
    }

    /** The query for a request, but with another first key, limit and revision. */
    public static RangeQuery of(RangeRequest request, ByteString key, long limit, long revision) {
        SortTarget target = target(request);
        return new RangeQuery(
                key.toByteArray(),
                end(request.getRangeEnd()),
                limit,
                revision,
                order(request),
                target,
                keysOnly(request, target),
                request.getCountOnly(),
                filter(request));
    }

    /**
     * Changes a keys-only query so that it also returns the leases, if {@code showsLeases} says so.
     * The key index has no leases, so the query then reads the stored pairs and clears their
     * values.
     *
     * @param showsLeases whether this member returns leases for keys-only queries; not called for
     *     other queries
     */
    public static RangeQuery withLeasesIf(BooleanSupplier showsLeases, RangeQuery query) {
        return query.keys() == KeysOnly.FROM_INDEX && showsLeases.getAsBoolean()
                ? withKeysOnly(KeysOnly.VALUE_CLEARED, query)
                : query;
    }

    /** The query, with another choice of what to return of each pair. */
    public static RangeQuery withKeysOnly(KeysOnly keys, RangeQuery query) {
        return keys == query.keys()
                ? query
                : new RangeQuery(
                        query.key(),
                        query.end(),
                        query.limit(),
                        query.revision(),
                        query.order(),
                        query.target(),
                        keys,
                        query.countOnly(),
                        query.filter());
    }

    /** Whether a query returns its pairs in the order of the index. */
    public static boolean isInKeyOrder(RangeQuery query) {
        return query.target() == SortTarget.KEY && query.order() != SortOrder.DESCEND;
    }

    /**
     * The query for one piece of {@code whole}: at most {@code limit} of its pairs in key order,
     * beginning at the key {@code from}.
     */
    static RangeQuery piece(RangeQuery whole, byte[] from, long limit) {
        return new RangeQuery(
                from,
                whole.end(),
                limit,
                whole.revision(),
                SortOrder.NONE,
                SortTarget.KEY,
                whole.keys(),
                /* countOnly= */ false,
                whole.filter());
    }

    /**
     * The first possible key of the next piece: the last key of this piece, followed by a zero
     * byte.
     */
    static byte[] keyAfter(RangeResult piece) {
        byte[] last = piece.key(piece.size() - 1);
        // Throws if the key was read from a damaged page.
        piece.recheck();
        return Arrays.copyOf(last, last.length + 1);
    }

    /** The store's form of a range end: null for a single key, empty for no end. */
    public static byte @Nullable [] end(ByteString rangeEnd) {
        if (rangeEnd.isEmpty()) {
            return null;
        }
        return RequestValidator.isOpenEnd(rangeEnd) ? OPEN_END : rangeEnd.toByteArray();
    }

    private static KeysOnly keysOnly(RangeRequest request, SortTarget target) {
        if (!request.getKeysOnly()) {
            return KeysOnly.NO;
        }
        // Sorting by value needs the values, so they are only removed afterwards.
        return target == SortTarget.VALUE ? KeysOnly.VALUE_CLEARED : KeysOnly.FROM_INDEX;
    }

    private static RevisionFilter filter(RangeRequest request) {
        long minMod = request.getMinModRevision();
        long maxMod = request.getMaxModRevision();
        long minCreate = request.getMinCreateRevision();
        long maxCreate = request.getMaxCreateRevision();
        return (minMod | maxMod | minCreate | maxCreate) == 0
                ? RevisionFilter.NONE
                : new RevisionFilter(minMod, maxMod, minCreate, maxCreate);
    }

    private static SortOrder order(RangeRequest request) {
        return switch (request.getSortOrder()) {
            case ASCEND -> SortOrder.ASCEND;
            case DESCEND -> SortOrder.DESCEND;
            case NONE, UNRECOGNIZED -> SortOrder.NONE;
        };
    }

    private static SortTarget target(RangeRequest request) {
        return switch (request.getSortTarget()) {
            case VERSION -> SortTarget.VERSION;
            case CREATE -> SortTarget.CREATE;
            case MOD -> SortTarget.MOD;
            case VALUE -> SortTarget.VALUE;
            case KEY, UNRECOGNIZED -> SortTarget.KEY;
        };
    }
}
