package dev.plinth.server.state.auth;

/** The options or keys for JSON web tokens are unusable. The message is for the operator. */
public final class JwtException extends Exception {
    private static final long serialVersionUID = 1L;

    public JwtException(String message) {
        super(message);
    }

    public JwtException(String message, Throwable cause) {
        super(message, cause);
    }
}
