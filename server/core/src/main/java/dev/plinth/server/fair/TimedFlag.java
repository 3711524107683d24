package dev.plinth.server.fair;

/**
 * A flag that is set until a given time. It does not clear itself: the owner must call {@link
 * #clearIfExpired}. Guarded by the scheduler's lock, except for {@link #isSet}.
 */
final class TimedFlag {
    private volatile boolean isSet;
    private long endNanos;

    boolean isSet() {
        return isSet;
    }

    /** Sets the flag until at least this reading of the monotonic clock. */
    void keepUntil(long nanos) {
        if (!isSet) {
            endNanos = nanos;
            isSet = true;
        } else if (nanos - endNanos > 0) {
            endNanos = nanos;
        }
    }

    void clear() {
        isSet = false;
    }

    void clearIfExpired(long now) {
        if (isSet && now - endNanos >= 0) {
            clear();
        }
    }
}
