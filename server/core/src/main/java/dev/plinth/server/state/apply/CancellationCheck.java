package dev.plinth.server.state.apply;

/**
 * Lets work on a transaction end early when nobody needs its result. The thread that does the work
 * calls {@link #throwIfCancelled} before each compare and each range request, and between the
 * pieces in which it reads a long interval of keys.
 */
public interface CancellationCheck {
    /**
     * Never cancels. Applying an entry uses this check, because it must have the same outcome on
     * all members.
     */
    CancellationCheck NONE = () -> {};

    /** Throws an unchecked exception if the work should end. */
    void throwIfCancelled();
}
