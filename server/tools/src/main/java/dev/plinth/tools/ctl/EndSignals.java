package dev.plinth.tools.ctl;

/**
 * Tells a command that the user wants to end the process, so that it can release a lock or a lease.
 */
@FunctionalInterface
public interface EndSignals {
    /**
     * Calls {@code release} when the process gets a signal to end. When that returns, the process
     * exits with code 0. Closing the result removes the callback.
     */
    Registration onEnd(Runnable release);

    /**
     * From now on, a signal ends the process at once, without any cleaning up. A command that runs
     * until it gets one calls this after it has asked for passwords. It must not call {@link
     * #onEnd} then.
     */
    default void endAtOnce() {}

    interface Registration extends AutoCloseable {
        @Override
        void close();
    }
}
