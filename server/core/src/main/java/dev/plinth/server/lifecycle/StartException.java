package dev.plinth.server.lifecycle;

/**
 * The member cannot start, or has ended before it served clients. The message tells the operator
 * why, in one sentence.
 */
public class StartException extends Exception {
    private static final long serialVersionUID = 1L;

    public StartException(String message) {
        super(message);
    }

    public StartException(String message, Throwable cause) {
        super(message, cause);
    }
}
