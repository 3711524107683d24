package dev.plinth.client;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.Compare.CompareResult;
import dev.plinth.api.etcdserverpb.Compare.CompareTarget;

/**
 * A condition of a {@link Txn} on one key, or on every key of a range. For a key that does not
 * exist, both revisions, the version and the lease count as 0. Such a key has no value, so a
 * condition on its value is false.
 */
public final class Cmp {
    private final KeyRange keys;

    /** The comparison without its keys. */
    private final Compare comparison;

    private Cmp(KeyRange keys, Compare comparison) {
        this.keys = keys;
        this.comparison = comparison;
    }

    /** Compares the version: the number of writes since the key was created. */
    public static OfNumber version(Bytes key) {
        return version(KeyRange.single(key));
    }

    /** Compares the version of every key in a range. */
    public static OfNumber version(KeyRange keys) {
        return new OfNumber(keys, CompareTarget.VERSION);
    }

    /** Compares the revision at which the key was created. */
    public static OfNumber createRevision(Bytes key) {
        return createRevision(KeyRange.single(key));
    }

    /** Compares the creation revision of every key in a range. */
    public static OfNumber createRevision(KeyRange keys) {
        return new OfNumber(keys, CompareTarget.CREATE);
    }

    /** Compares the revision of the last write. */
    public static OfNumber modRevision(Bytes key) {
        return modRevision(KeyRange.single(key));
    }

    /** Compares the revision of the last write of every key in a range. */
    public static OfNumber modRevision(KeyRange keys) {
        return new OfNumber(keys, CompareTarget.MOD);
    }

    /** Compares the lease that the key is attached to. */
    public static OfNumber lease(Bytes key) {
        return lease(KeyRange.single(key));
    }

    /** Compares the lease of every key in a range. */
    public static OfNumber lease(KeyRange keys) {
        return new OfNumber(keys, CompareTarget.LEASE);
    }

    /** Compares the value. */
    public static OfValue value(Bytes key) {
        return value(KeyRange.single(key));
    }

    /** Compares the value of every key in a range. */
    public static OfValue value(KeyRange keys) {
        return new OfValue(keys);
    }

    /** Returns the condition that the key does not exist. */
    public static Cmp absent(Bytes key) {
        return createRevision(key).is(0);
    }

    /** Returns the condition that the key exists. */
    public static Cmp present(Bytes key) {
        return createRevision(key).isGreaterThan(0);
    }

    Compare toCompare(Namespace namespace) {
        Namespace.Interval interval = namespace.interval(keys);
        return comparison.toBuilder().setKey(interval.key()).setRangeEnd(interval.end()).build();
    }

    @Override
    public String toString() {
        return "Cmp " + keys + " " + comparison.toString().replace('\n', ' ').strip();
    }

    /** A comparison with a number; choose the operator next. */
    public static final class OfNumber {
        private final KeyRange keys;
        private final CompareTarget target;

        private OfNumber(KeyRange keys, CompareTarget target) {
            this.keys = keys;
            this.target = target;
        }

        public Cmp is(long number) {
            return cmp(CompareResult.EQUAL, number);
        }

        public Cmp isNot(long number) {
            return cmp(CompareResult.NOT_EQUAL, number);
        }

        public Cmp isGreaterThan(long number) {
            return cmp(CompareResult.GREATER, number);
        }

        public Cmp isLessThan(long number) {
            return cmp(CompareResult.LESS, number);
        }

        private Cmp cmp(CompareResult result, long number) {
            Compare.Builder compare = Compare.newBuilder().setTarget(target).setResult(result);
            switch (target) {
                case VERSION -> compare.setVersion(number);
                case CREATE -> compare.setCreateRevision(number);
                case MOD -> compare.setModRevision(number);
                case LEASE -> compare.setLease(number);
                case VALUE, UNRECOGNIZED -> throw new IllegalStateException("not a number");
            }
            return new Cmp(keys, compare.build());
        }
    }

    /** A comparison with a value, byte by byte, unsigned; choose the operator next. */
    public static final class OfValue {
        private final KeyRange keys;

        private OfValue(KeyRange keys) {
            this.keys = keys;
        }

        public Cmp is(Bytes value) {
            return cmp(CompareResult.EQUAL, value.content());
        }

        public Cmp isNot(Bytes value) {
            return cmp(CompareResult.NOT_EQUAL, value.content());
        }

        public Cmp isGreaterThan(Bytes value) {
            return cmp(CompareResult.GREATER, value.content());
        }

        public Cmp isLessThan(Bytes value) {
            return cmp(CompareResult.LESS, value.content());
        }

        private Cmp cmp(CompareResult result, ByteString value) {
            return new Cmp(
                    keys,
                    Compare.newBuilder()
                            .setTarget(CompareTarget.VALUE)
                            .setResult(result)
                            .setValue(value)
                            .build());
        }
    }
}
