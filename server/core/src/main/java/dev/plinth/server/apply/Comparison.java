package dev.plinth.server.apply;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;
import dev.plinth.pagestore.error.DatabaseException;
import java.util.Arrays;

/**
 * Evaluates the compares of transactions.
 *
 * <p>A compare over an interval succeeds if every pair in the interval satisfies it. If there are
 * no pairs, it compares with zeros. The exception is the value: such a compare always fails,
 * because the protocol cannot distinguish a missing value from an empty one. An operand for another
 * target counts as zero or empty.
 */
final class Comparison {
    private Comparison() {}

    static boolean holds(Compare compare, ReadView view) {
        RangeResult pairs = pairs(compare, view);
        if (pairs.size() == 0) {
            return compare.getTarget() != Compare.CompareTarget.VALUE
                    && satisfied(compare, Long.compare(0, operand(compare)));
        }
        boolean holds = true;
        for (int i = 0; holds && i < pairs.size(); i++) {
            holds = satisfied(compare, compared(compare, pairs, i));
        }
        if (needsPairs(compare)) {
            pairs.recheck();
        }
        return holds;
    }

    /** The index knows revisions and versions, so most compares need no page of the database. */
    private static boolean needsPairs(Compare compare) {
        return compare.getTarget() == Compare.CompareTarget.VALUE
                || compare.getTarget() == Compare.CompareTarget.LEASE;
    }

    private static RangeResult pairs(Compare compare, ReadView view) {
        if (needsPairs(compare) || compare.getRangeEnd().isEmpty()) {
            return view.range(query(compare, !needsPairs(compare)));
        }
        try {
            // For an interval, the copies of its keys would take more memory than the pairs'
            // places.
            return view.range(query(compare, false));
        } catch (DatabaseException.Corrupted _) {
            return view.range(query(compare, true));
        }
    }

    private static RangeQuery query(Compare compare, boolean isFromIndex) {
        byte[] end = RangeQueries.end(compare.getRangeEnd());
        return new RangeQuery(
                compare.getKey().toByteArray(),
                end,
                0,
                0,
                RangeQuery.SortOrder.NONE,
                RangeQuery.SortTarget.KEY,
                isFromIndex ? RangeQuery.KeysOnly.FROM_INDEX : RangeQuery.KeysOnly.NO,
                /* countOnly= */ false,
                RangeQuery.RevisionFilter.NONE);
    }

    private static int compared(Compare compare, RangeResult pairs, int i) {
        return switch (compare.getTarget()) {
            case VERSION -> Long.compare(pairs.version(i), operand(compare));
            case CREATE -> Long.compare(pairs.createRevision(i), operand(compare));
            case MOD -> Long.compare(pairs.modRevision(i), operand(compare));
            case LEASE -> Long.compare(pairs.lease(i), operand(compare));
            case VALUE -> {
                ByteString value = compare.getValue();
                yield Arrays.compareUnsigned(pairs.value(i), value.toByteArray());
            }
            case UNRECOGNIZED -> 0;
        };
    }

    private static long operand(Compare compare) {
        return switch (compare.getTarget()) {
            case VERSION -> compare.getVersion();
            case CREATE -> compare.getCreateRevision();
            case MOD -> compare.getModRevision();
            case LEASE -> compare.getLease();
            case VALUE, UNRECOGNIZED -> 0;
        };
    }

    private static boolean satisfied(Compare compare, int comparison) {
        return switch (compare.getResult()) {
            case EQUAL -> comparison == 0;
            case NOT_EQUAL -> comparison != 0;
            case GREATER -> comparison > 0;
            case LESS -> comparison < 0;
            case UNRECOGNIZED -> true;
        };
    }
}
