package dev.plinth.server.config;

/**
 * The command line is invalid: it has an unknown flag or an unreadable value. The process prints
 * the message and the usage, and exits with code 2.
 */
public final class FlagException extends Exception {
    private static final long serialVersionUID = 1L;

    FlagException(String message) {
        super(message);
    }
}
