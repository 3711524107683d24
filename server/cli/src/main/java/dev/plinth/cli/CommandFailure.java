package dev.plinth.cli;

import java.util.List;

/**
 * A usage error of a command. The error stream gets {@code Error:} with the message, then the
 * details, and then the command's usage, which a {@link ToolFailure} does not print. The exit code
 * is 1, or 2 for a {@linkplain Command#strict strict} command.
 */
public final class CommandFailure extends Exception {
    private static final long serialVersionUID = 1L;

    private final transient List<String> details;

    public CommandFailure(String message) {
        this(message, List.of());
    }

    /**
     * Creates a failure.
     *
     * @param details lines to print below the message
     */
    public CommandFailure(String message, List<String> details) {
        super(message);
        this.details = List.copyOf(details);
    }

    /** Lines to print below the message. */
    public List<String> details() {
        return details;
    }
}
