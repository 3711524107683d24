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
 * The traffic {@code long-keys} of a torture round. Keys of up to 500 KB that differ only in their
 * last byte come and go between many small writes. One client keeps a slow read open, during which
 * a member cannot free old versions of its index.
 */
final class LongKeyTraffic implements Traffic {
    private static final int[] PADDINGS = {300, 5_000, 70_000, 500_000};
    private static final int KEYS_PER_PADDING = 3;

    /** Finds the key with the largest value, many times over. */
    private static final Txn SLOW_READ =
            Txn.of(
                    Collections.nCopies(
                                    100,
                                    Range.prefix(Bytes.of(ManyKeys.ROOT))
                                            .sortBy(SortTarget.VALUE, SortOrder.DESCENDING)
                                            .limit(1))
                            .toArray(Range[]::new));

    // Of 100 steps, the first 5 read a long key, those up to 9 write one, and one deletes one. The
    // rest write small keys.
    private static final int READS = 5;
    private static final int WRITES = 9;
    private static final int DELETIONS = 10;

    private final ManyKeys small = new ManyKeys();
    private final WriteBudget budget = new WriteBudget();

    @Override
    public boolean step(RecordingClient caller) {
        if (small.areMissing()) {
            return small.createSome(caller);
        }
        if (caller.number() == 1) {
            return readSlowly(caller);
        }
        RandomGenerator random = caller.random();
        int choice = random.nextInt(100);
        int padding = PADDINGS[random.nextInt(PADDINGS.length)];
        String key = LongKeys.name(padding, (char) ('a' + random.nextInt(KEYS_PER_PADDING)));
        if (choice < READS) {
            return caller.get(key).isPresent();
        }
        // Keys of all lengths take the same from the budget, or the short keys would leave nothing
        // for the longest.
        if (choice < DELETIONS && budget.take(PADDINGS[PADDINGS.length - 1] / 2, caller.now())) {
            return choice < WRITES ? caller.put(key, RecordingClient.NO_LEASE) : caller.delete(key);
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
