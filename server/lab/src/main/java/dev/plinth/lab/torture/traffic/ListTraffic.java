package dev.plinth.lab.torture.traffic;

import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;

/**
 * Clients list more than a megabyte of keys while the keys change and history is compacted. A step
 * returns whether its call was answered.
 */
final class ListTraffic implements Traffic {
    private static final String ROOT = "list/";
    private static final int KEYS = 8_000;
    private static final int BATCH = 100;

    // Of 100 steps, the first 15 are lists, those up to 20 deletions. The rest are writes.
    private static final int LISTS = 15;
    private static final int DELETIONS = 20;

    /** How many keys a client has created so far. Client 1 creates all before it does the rest. */
    private final Map<Integer, Integer> filled = new ConcurrentHashMap<>();

    private static String key(int number) {
        return ROOT + String.format(Locale.ROOT, "%05d", number);
    }

    @Override
    public boolean step(RecordingClient caller) {
        RandomGenerator random = caller.random();
        int done = filled.getOrDefault(caller.number(), 0);
        if (done < KEYS && caller.number() == 1) {
            List<String> next =
                    IntStream.range(done, done + BATCH).mapToObj(ListTraffic::key).toList();
            filled.put(caller.number(), done + BATCH);
            return caller.putAll(next);
        }
        int choice = random.nextInt(100);
        String key = key(random.nextInt(KEYS));
        if (choice < LISTS) {
            return caller.list(ROOT).isPresent();
        }
        return choice < DELETIONS ? caller.delete(key) : caller.put(key, RecordingClient.NO_LEASE);
    }
}
