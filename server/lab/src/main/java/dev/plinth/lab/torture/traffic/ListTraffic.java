package dev.plinth.lab.torture.traffic;

import java.util.random.RandomGenerator;

/**
 * The traffic {@code lists} of a torture round. Clients list more than a megabyte of keys while the
 * keys change and history is compacted. A step returns whether its call was answered.
 */
final class ListTraffic implements Traffic {
    // Of 100 steps, the first 15 are lists, those up to 20 deletions. The rest are writes.
    private static final int LISTS = 15;
    private static final int DELETIONS = 20;

    private final ManyKeys keys = new ManyKeys();

    @Override
    public boolean step(RecordingClient caller) {
        RandomGenerator random = caller.random();
        if (keys.areMissing()) {
            return keys.createSome(caller);
        }
        int choice = random.nextInt(100);
        String key = ManyKeys.key(random.nextInt(ManyKeys.COUNT));
        if (choice < LISTS) {
            return caller.list(ManyKeys.ROOT).isPresent();
        }
        return choice < DELETIONS ? caller.delete(key) : caller.put(key, RecordingClient.NO_LEASE);
    }
}
