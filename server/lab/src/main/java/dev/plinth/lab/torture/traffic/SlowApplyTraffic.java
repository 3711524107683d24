package dev.plinth.lab.torture.traffic;

import dev.plinth.client.Bytes;
import dev.plinth.client.Cmp;
import dev.plinth.client.KeyRange;
import dev.plinth.client.Put;
import java.util.Collections;
import java.util.List;

/**
 * The traffic {@code slow-apply} of a torture round. Its transactions take longer to apply than to
 * log, so that the apply loop is never idle. Each compares thousands of keys several times. Its log
 * entry carries a large value in the branch that is not taken, so the log grows and the database
 * does not.
 */
final class SlowApplyTraffic implements Traffic {
    private static final int KEYS = 5;
    private static final List<Cmp> ALWAYS_TRUE =
            Collections.nCopies(
                    4,
                    Cmp.version(KeyRange.prefix(Bytes.of(ManyKeys.PREFIX)))
                            .isLessThan(Long.MAX_VALUE));

    /** The large value for the branch that is not taken. */
    private static final Bytes BALLAST = Bytes.copyOf(new byte[60 << 10]);

    /**
     * The percentage of the steps that write. The others read, and so must wait until the earlier
     * entries are applied.
     */
    private static final int WRITE_PERCENT = 85;

    private final ManyKeys comparedKeys = new ManyKeys();
    private final WriteBudget budget = new WriteBudget();
    private volatile boolean onlyReads;

    @Override
    public boolean step(RecordingClient caller) {
        if (comparedKeys.areMissing()) {
            return comparedKeys.createSome(caller);
        }
        String key = "slow/" + caller.random().nextInt(KEYS);
        if (onlyReads || caller.random().nextInt(100) >= WRITE_PERCENT) {
            return caller.get(key).isPresent();
        }
        Bytes ballast = budget.tryTake(BALLAST.size(), caller.now()) ? BALLAST : Bytes.EMPTY;
        return caller.putWithTrueConditions(key, ALWAYS_TRUE, Put.of(Bytes.of(key), ballast));
    }

    @Override
    public boolean overloads() {
        return true;
    }

    /**
     * Stops the writes. A client that gives up leaves its transaction in the log and sends the next
     * one. On a slow machine, the backlog therefore grows for as long as clients write, and no
     * member could show that it serves again.
     */
    @Override
    public void endOverload() {
        onlyReads = true;
    }
}
