package dev.plinth.cli;

/**
 * Thrown if a command fails. It has the line to print after {@code Error:}, and the exit code.
 * Unlike after a {@link CommandFailure}, the usage is not printed.
 */
public final class ToolFailure extends Exception {
    private static final long serialVersionUID = 1L;

    /** The exit code of a general failure, for which none of the codes below applies. */
    public static final int ERROR = 1;

    /** A {@linkplain Command#strict strict} command was used in a wrong way. */
    public static final int WRONG_USAGE = 2;

    /**
     * The client could not be created, or a lease could not be queried. This is etcdctl's code,
     * which happens to equal {@link #WRONG_USAGE}.
     */
    public static final int BAD_CONNECTION = 2;

    /** The input is malformed. */
    public static final int INVALID_INPUT = 3;

    /** A value or an output format is not supported. */
    public static final int BAD_FEATURE = 4;

    /** A stream ended before the user ended it. */
    public static final int INTERRUPTED = 5;

    /** The number or form of the arguments is wrong. */
    public static final int BAD_ARGUMENTS = 128;

    private final int code;
    private final boolean isSilent;

    private ToolFailure(int code, String message, boolean isSilent) {
        super(message);
        this.code = code;
        this.isSilent = isSilent;
    }

    /** Creates a failure with one of the codes above, or with another program's exit code. */
    public ToolFailure(int code, String message) {
        this(code, message, /* isSilent= */ false);
    }

    /** Creates a failure whose message has already been printed. */
    public static ToolFailure silent(int code) {
        return new ToolFailure(code, /* message= */ "", /* isSilent= */ true);
    }

    public static ToolFailure error(String message) {
        return new ToolFailure(ERROR, message);
    }

    /** Creates a failure with the code {@link #ERROR} and the message of an exception. */
    public static ToolFailure of(Exception cause) {
        return error(String.valueOf(cause.getMessage()));
    }

    /** Creates a failure with the code {@link #BAD_ARGUMENTS}. */
    public static ToolFailure badArguments(String message) {
        return new ToolFailure(BAD_ARGUMENTS, message);
    }

    /** The text to print after {@code Error:}. */
    public String text() {
        return String.valueOf(getMessage());
    }

    public int code() {
        return code;
    }

    /** Whether the message has already been printed. */
    public boolean isSilent() {
        return isSilent;
    }
}
