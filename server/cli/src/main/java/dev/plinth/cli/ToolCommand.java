package dev.plinth.cli;

import static java.util.Objects.requireNonNull;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The base class for commands whose code is a subclass instead of a lambda, so that similar
 * commands can share code by inheritance.
 */
public abstract class ToolCommand {
    private final Command definition;
    private @Nullable ParsedFlags flags;

    protected ToolCommand(Command definition) {
        this.definition = definition;
    }

    /** Returns the command's definition, with {@link #run} as its action. */
    public final Command command() {
        return definition.does(given -> {
            flags = given;
            run();
        });
    }

    protected abstract void run() throws ToolFailure, CommandFailure;

    protected final ParsedFlags flags() {
        return requireNonNull(flags, "the command is not running");
    }

    /** The words on the command line that are not flags. */
    protected final List<String> arguments() {
        return flags().arguments();
    }

    /** Returns the word at {@code index} in {@link #arguments}. */
    protected final String argument(int index) {
        return arguments().get(index);
    }
}
