package dev.plinth.tools.ctl;

/**
 * Tells a command that the user wants to end the process, so that the command can release a lock or
 * a lease.
 */
@FunctionalInterface
public interface EndSignals {
    /**
     * Calls {@code release} when the process gets a signal to end. When that returns, the process
     * exits with code 0. Closing the result removes the callback.
     */
    Registration onSignal(Runnable release);

    /**
     * Makes a signal end the process at once, without any cleaning up. This is for commands that
     * run until the user ends them. Call it only after any password prompt, because a prompt needs
     * the clean-up to restore the terminal's echo. Do not call {@link #onSignal} afterwards.
     *
     * <p>The default does nothing, which suits a command that runs inside another program. {@code
     * ProcessSignals} overrides it.
     */
    default void exitImmediatelyOnSignal() {}

    interface Registration extends AutoCloseable {
        @Override
        void close();
    }
}
