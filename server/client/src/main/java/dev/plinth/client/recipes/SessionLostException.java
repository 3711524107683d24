package dev.plinth.client.recipes;

/**
 * The session's lease was lost while the caller waited in a queue, such as that of a lock. The
 * caller has therefore lost its place in the queue.
 */
public final class SessionLostException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    SessionLostException() {
        super("mutex: session is expired");
    }
}
