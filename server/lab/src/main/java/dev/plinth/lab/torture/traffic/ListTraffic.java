package dev.plinth.lab.torture.traffic;

import java.util.random.RandomGenerator;

/**
 * The traffic {@code lists} of a torture round. Clients list more than a megabyte of keys while the
 * keys change and history is compacted. A step returns whether its call was answered.
 */
final class ListTraffic implements Traffic {
    // A step draws a number below 100. Below the first bound it lists the keys, and below the
    // second it deletes one. Otherwise it writes one.
    private static final int LISTS_BELOW = 15;
    private static final int DELETIONS_BELOW = 20;

    private final ManyKeys keys = new ManyKeys();

    @Override
    public boolean step(RecordingClient caller) {
        RandomGenerator random = caller.random();
        if (keys.areMissing()) {
            return keys.createSome(caller);
        }
        int choice = random.nextInt(100);
        String key = ManyKeys.key(random.nextInt(ManyKeys.COUNT));
        if (choice < LISTS_BELOW) {
            return caller.list(ManyKeys.PREFIX).isPresent();
        }
        return choice < DELETIONS_BELOW
                ? caller.delete(key)
                : caller.put(key, RecordingClient.NO_LEASE);
    }
}
