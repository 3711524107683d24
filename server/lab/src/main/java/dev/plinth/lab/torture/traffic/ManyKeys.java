package dev.plinth.lab.torture.traffic;

import java.util.Locale;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;

/**
 * A set of thousands of keys, with which the torture test makes calls take long. Its clients share
 * the work of creating them. Thread-safe.
 */
final class ManyKeys {
    static final String PREFIX = "list/";
    static final int COUNT = 8_000;
    private static final int BATCH = 100;

    private final AtomicInteger created = new AtomicInteger();

    static String key(int number) {
        return PREFIX + String.format(Locale.ROOT, "%05d", number);
    }

    /** Whether keys remain to be created. */
    boolean areMissing() {
        return created.get() < COUNT;
    }

    /** Creates the next batch of keys; returns false if no response came. */
    boolean createSome(RecordingClient caller) {
        // Clients that pass areMissing() at the same time may count beyond COUNT. They write the
        // first keys again.
        int first = created.getAndAdd(BATCH) % COUNT;
        return caller.putAll(
                IntStream.range(first, first + BATCH).mapToObj(ManyKeys::key).toList());
    }
}
