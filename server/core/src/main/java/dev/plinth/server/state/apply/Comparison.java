package dev.plinth.server.state.apply;

import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.mvcc.RangeQuery;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;
import dev.plinth.mvcc.codec.KeyValueView;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import org.jspecify.annotations.Nullable;

/**
 * Evaluates the compares of transactions.
 *
 * <p>A compare over an interval succeeds if every key-value pair in the interval satisfies it. If
 * there are no pairs, the version, the revisions and the lease count as zero. A compare of values
 * then always fails, because the protocol cannot distinguish a missing value from an empty one. If
 * the operand of a compare does not match its target, such as a version for the target VALUE, the
 * operand counts as zero or empty.
 *
 * <p>A compare of values copies its operand once, and no stored value.
 */
final class Comparison {
    /** An interval is read in pieces, so that its size does not matter for the heap. */
    private static final int PIECE_KEYS = 1024;

    private Comparison() {}

    static boolean holds(Compare compare, ReadView view, CancellationCheck cancellation) {
        cancellation.throwIfCancelled();
        RangeQuery query = query(compare);
        RangeResult pairs = view.pieceWithin(query, RangeSize.PIECE_COPIED_BYTES);
        if (pairs.size() == 0) {
            return compare.getTarget() != Compare.CompareTarget.VALUE
                    && satisfied(compare, Long.compare(0, numericOperand(compare)));
        }
        ValueOperand value =
                compare.getTarget() == Compare.CompareTarget.VALUE
                        ? new ValueOperand(compare.getValue().toByteArray())
                        : null;
        while (holdsForAll(compare, value, pairs)) {
            if (!pairs.more()) {
                return true;
            }
            cancellation.throwIfCancelled();
            RangeQuery next = RangeQueries.piece(query, RangeQueries.keyAfter(pairs), PIECE_KEYS);
            pairs = view.pieceWithin(next, RangeSize.PIECE_COPIED_BYTES);
        }
        return false;
    }

    private static boolean holdsForAll(
            Compare compare, @Nullable ValueOperand value, RangeResult pairs) {
        boolean holds = true;
        for (int i = 0; holds && i < pairs.size(); i++) {
            int order =
                    value == null ? compareField(compare, pairs, i) : value.compareStored(pairs, i);
            holds = satisfied(compare, order);
        }
        if (needsPairs(compare)) {
            // Throws if a database page from which the loop has read is damaged.
            pairs.recheck();
        }
        return holds;
    }

    /**
     * Whether the compare must read the stored pairs from the database. The key index in memory has
     * the revisions and versions, but neither values nor leases.
     */
    private static boolean needsPairs(Compare compare) {
        return compare.getTarget() == Compare.CompareTarget.VALUE
                || compare.getTarget() == Compare.CompareTarget.LEASE;
    }

    private static RangeQuery query(Compare compare) {
        byte[] end = RangeQueries.end(compare.getRangeEnd());
        return new RangeQuery(
                compare.getKey().toByteArray(),
                end,
                /* limit= */ PIECE_KEYS,
                /* revision= */ 0,
                RangeQuery.SortOrder.NONE,
                RangeQuery.SortTarget.KEY,
                needsPairs(compare) ? RangeQuery.KeysOnly.NO : RangeQuery.KeysOnly.FROM_INDEX,
                /* countOnly= */ false,
                RangeQuery.RevisionFilter.NONE);
    }

    /**
     * Compares the target field of pair {@code i} with the operand, as {@link Long#compare} does.
     * {@link ValueOperand} handles values.
     */
    private static int compareField(Compare compare, RangeResult pairs, int i) {
        return switch (compare.getTarget()) {
            case VERSION -> Long.compare(pairs.version(i), numericOperand(compare));
            case CREATE -> Long.compare(pairs.createRevision(i), numericOperand(compare));
            case MOD -> Long.compare(pairs.modRevision(i), numericOperand(compare));
            case LEASE -> Long.compare(pairs.lease(i), numericOperand(compare));
            case VALUE, UNRECOGNIZED -> 0;
        };
    }

    /**
     * The operand of a compare of values. It is compared with stored values without copying them.
     */
    private static final class ValueOperand {
        private final KeyValueView pair = new KeyValueView();
        private final byte[] bytes;
        private final MemorySegment segment;

        ValueOperand(byte[] bytes) {
            this.bytes = bytes;
            this.segment = MemorySegment.ofArray(bytes);
        }

        /**
         * Returns a negative number if the value of pair {@code i} sorts before the operand, 0 if
         * they are equal, and otherwise a positive number.
         */
        int compareStored(RangeResult pairs, int i) {
            MemorySegment stored = pairs.memory(i);
            long from =
                    pair.wrap(stored, pairs.encodedOffset(i), pairs.encodedSize(i)).valueOffset();
            int common = Math.min(pair.valueLength(), bytes.length);
            long at = MemorySegment.mismatch(stored, from, from + common, segment, 0, common);
            return at < 0
                    ? Integer.compare(pair.valueLength(), bytes.length)
                    : Byte.compareUnsigned(
                            stored.get(ValueLayout.JAVA_BYTE, from + at), bytes[(int) at]);
        }
    }

    private static long numericOperand(Compare compare) {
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
