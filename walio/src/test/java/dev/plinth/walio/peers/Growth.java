package dev.plinth.walio.peers;

import static org.assertj.core.api.Assertions.assertThat;

/** Checks that an operation on a collection is not quadratic. It counts work, and uses no clock. */
public final class Growth {
    private static final int TIMES_THE_SIZE = 10;
    private static final int TIMES_THE_WORK_MAX = 15;

    /** Runs an operation once for each element of a collection. */
    public interface Work {
        /** Returns a count of the work, such as allocated bytes or visited nodes. */
        long at(int size) throws Exception;
    }

    private Growth() {}

    /** Fails if ten times the size costs more than 15 times as much. */
    public static void assertLinear(int size, Work work) throws Exception {
        // The first run also loads classes, which would make the small size look costly.
        var _ = work.at(size);
        long small = work.at(size);
        assertThat(small).as("the work for %d", size).isPositive();
        assertThat(work.at(TIMES_THE_SIZE * size))
                .as("the work for ten times %d, which took %d", size, small)
                .isLessThanOrEqualTo(TIMES_THE_WORK_MAX * small);
    }
}
