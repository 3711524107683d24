package dev.plinth.lab.torture.traffic;

import dev.plinth.client.Bytes;
import dev.plinth.client.EtcdException;
import dev.plinth.client.Range;
import dev.plinth.client.SortOrder;
import dev.plinth.client.SortTarget;
import dev.plinth.client.Txn;
import dev.plinth.lab.torture.history.LongKeys;
import java.util.Collections;
import java.util.random.RandomGenerator;

/**
 * The workload {@code long-keys} of a torture test. Between many small writes, it creates and
 * deletes long keys. These have up to 500 KB, and differ only in their last byte. One client runs
 * slow reads, during which a member cannot free old versions of its index.
 */
final class LongKeyTraffic implements Traffic {
    /** The lengths of the long keys, apart from a few bytes. */
    private static final int[] PADDINGS = {300, 5_000, 70_000, 500_000};

    private static final int KEYS_PER_PADDING = 3;

    /** A transaction that is slow because it sorts all small keys by their values, 100 times. */
    private static final Txn SLOW_READ =
            Txn.of(
                    Collections.nCopies(
                                    100,
                                    Range.prefix(Bytes.of(ManyKeys.PREFIX))
                                            .sortBy(SortTarget.VALUE, SortOrder.DESCENDING)
                                            .limit(1))
                            .toArray(Range[]::new));

    // A step draws a number below 100. These cumulative percentages choose what it does with a long
    // key. The remaining steps write a small key.
    private static final int READS_BELOW = 5;
    private static final int WRITES_BELOW = 9;
    private static final int DELETIONS_BELOW = 10;

    private final ManyKeys smallKeys = new ManyKeys();
    private final WriteBudget budget = new WriteBudget();

    @Override
    public boolean step(RecordingClient caller) {
        if (smallKeys.areMissing()) {
            return smallKeys.createSome(caller);
        }
        if (caller.number() == 1) {
            return readSlowly(caller);
        }
        RandomGenerator random = caller.random();
        int choice = random.nextInt(100);
        int padding = PADDINGS[random.nextInt(PADDINGS.length)];
        String key = LongKeys.name(padding, (char) ('a' + random.nextInt(KEYS_PER_PADDING)));
        if (choice < READS_BELOW) {
            return caller.get(key).isPresent();
        }
        // The budget limits the bytes of large writes. Every long key takes the same amount from
        // it. Otherwise the shorter ones would leave nothing for the longest.
        if (choice < DELETIONS_BELOW
                && budget.tryTake(PADDINGS[PADDINGS.length - 1] / 2, caller.now())) {
            return choice < WRITES_BELOW
                    ? caller.put(key, RecordingClient.NO_LEASE)
                    : caller.delete(key);
        }
        return caller.put(ManyKeys.key(random.nextInt(ManyKeys.COUNT)), RecordingClient.NO_LEASE);
    }

    private static boolean readSlowly(RecordingClient caller) {
        try {
            return caller.client().kv().txn(SLOW_READ).succeeded();
        } catch (EtcdException _) {
            return false;
        }
    }

    @Override
    public int entryBytesMax() {
        return 512 << 10;
    }
}
