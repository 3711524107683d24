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

    // Of 100 calls, the first 40 are reads, those up to 45 serializable reads, and so on. The rest
    // are deletions.
    private static final int READS = 40;
    private static final int SERIALIZABLE_READS = 45;
    private static final int INCREASES = 85;
    private static final int WRITES = 98;

    /** The state in which each client last saw each key. */
    private final Map<Integer, Map<String, KeyVersion>> seen = new ConcurrentHashMap<>();

    @Override
    public boolean step(RecordingClient caller) {
        RandomGenerator random = caller.random();
        String key = "counter/" + random.nextInt(KEYS);
        int choice = random.nextInt(100);
        if (choice < READS) {
            return remember(caller, caller.get(key));
        }
        if (choice < SERIALIZABLE_READS) {
            return caller.getSerializable(key).isPresent();
        }
        if (choice < INCREASES) {
            KeyVersion last = seenBy(caller).getOrDefault(key, KeyVersion.absent(key));
            return remember(caller, caller.replace(last, RecordingClient.NO_LEASE));
        }
        return choice < WRITES ? caller.put(key, RecordingClient.NO_LEASE) : caller.delete(key);
    }

    private Map<String, KeyVersion> seenBy(RecordingClient caller) {
        return seen.computeIfAbsent(caller.number(), _ -> new HashMap<>());
    }

    private boolean remember(RecordingClient caller, Optional<KeyVersion> item) {
        item.ifPresent(now -> seenBy(caller).put(now.key(), now));
        return item.isPresent();
    }
}
