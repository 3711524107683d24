package dev.plinth.server.state.apply;

/**
 * Lets work on a transaction end early when nobody needs its result. The work calls {@link #pass}
 * before each compare and each range, and between the pieces of an interval, on its own thread.
 */
public interface CancellationCheck {
    /** For applying an entry, which must have the same outcome on all members. */
    CancellationCheck NONE = () -> {};

    /** Throws an unchecked exception if the work should end. */
    void pass();
}
