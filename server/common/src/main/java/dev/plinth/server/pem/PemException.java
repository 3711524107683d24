package dev.plinth.server.pem;

/** A PEM file is invalid. */
public final class PemException extends Exception {
    private static final long serialVersionUID = 1L;

    /** Creates an exception with a description. */
    public PemException(String message) {
        super(message);
    }

    /** Creates an exception with a description and its cause. */
    public PemException(String message, Throwable cause) {
        super(message, cause);
    }
}
