package dev.plinth.lab.torture.traffic;

import dev.plinth.lab.torture.history.KeyVersion;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.random.RandomGenerator;

/**
 * The traffic {@code counters} of a torture round. All clients read and write the same few keys,
 * mostly with a compare-and-swap, as if they increased counters. Reads often follow closely after
 * another client's write, which reveals stale reads. A step returns whether its call was answered.
 */
final class CounterTraffic implements Traffic {
    private static final int KEYS = 5;

    // A step draws a number below 100. These cumulative percentages choose the call. The remaining
    // steps delete the key.
    private static final int READS_BELOW = 40;
    private static final int SERIALIZABLE_READS_BELOW = 45;
    private static final int SWAPS_BELOW = 85;
    private static final int PUTS_BELOW = 98;

    /** The state in which each client last saw each key. */
    private final Map<Integer, Map<String, KeyVersion>> seen = new ConcurrentHashMap<>();

    @Override
    public boolean step(RecordingClient caller) {
        RandomGenerator random = caller.random();
        String key = "counter/" + random.nextInt(KEYS);
        int choice = random.nextInt(100);
        if (choice < READS_BELOW) {
            return remember(caller, caller.get(key));
        }
        if (choice < SERIALIZABLE_READS_BELOW) {
            return caller.getSerializable(key).isPresent();
        }
        if (choice < SWAPS_BELOW) {
            // A compare-and-swap: replace the key if it is still as this client last saw it.
            KeyVersion last = seenBy(caller).getOrDefault(key, KeyVersion.absent(key));
            return remember(caller, caller.compareAndSwap(last, RecordingClient.NO_LEASE));
        }
        return choice < PUTS_BELOW ? caller.put(key, RecordingClient.NO_LEASE) : caller.delete(key);
    }

    private Map<String, KeyVersion> seenBy(RecordingClient caller) {
        return seen.computeIfAbsent(caller.number(), _ -> new HashMap<>());
    }

    /** Notes the state of a key that a call has returned. Returns whether the call was answered. */
    private boolean remember(RecordingClient caller, Optional<KeyVersion> item) {
        item.ifPresent(now -> seenBy(caller).put(now.key(), now));
        return item.isPresent();
    }
}
