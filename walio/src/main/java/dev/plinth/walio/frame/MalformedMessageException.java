package dev.plinth.walio.frame;

/** Bytes that are not a valid protobuf message. */
public final class MalformedMessageException extends Exception {
    private static final long serialVersionUID = 1L;

    private final String reason;

    public MalformedMessageException(String reason) {
        super(reason);
        this.reason = reason;
    }

    public String reason() {
        return reason;
    }
}
