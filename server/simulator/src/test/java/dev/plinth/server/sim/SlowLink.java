package dev.plinth.server.sim;

/**
 * How much one direction between two members is slowed down. Entries have a connection of their
 * own, so heartbeats and responses do not wait behind them.
 *
 * @param delayNanos added to every message
 * @param lagNanos added to messages with entries
 * @param bytesPerSecond the rate of messages with entries; 0 for no limit
 */
public record SlowLink(long delayNanos, long lagNanos, long bytesPerSecond) {
    public static final SlowLink NONE = new SlowLink(0, 0, 0);

    public static SlowLink delayed(long nanos) {
        return new SlowLink(nanos, 0, 0);
    }

    public static SlowLink lagging(long nanos) {
        return new SlowLink(0, nanos, 0);
    }

    public static SlowLink limited(long bytesPerSecond) {
        return new SlowLink(0, 0, bytesPerSecond);
    }

    /** How long entries of this size occupy the link. */
    public long transferNanos(long bytes) {
        return bytesPerSecond == 0 ? 0 : bytes * SimulationOptions.SECOND / bytesPerSecond;
    }

    boolean holdsUpEntries() {
        return lagNanos > 0 || bytesPerSecond > 0;
    }
}
