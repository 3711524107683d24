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
     * Makes a signal end the process at once, without any cleaning up. This is for commands that
     * run until the user ends them. They call it after they have asked for passwords, because a
     * prompt must restore the terminal's echo. They must not call {@link #onEnd} afterwards.
     *
     * <p>The default does nothing, which suits a command that runs inside another program. {@code
     * ProcessSignals} overrides it.
     */
    default void endAtOnce() {}

    interface Registration extends AutoCloseable {
        @Override
        void close();
    }
}
