package dev.plinth.cli;

import static java.util.Objects.requireNonNull;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** A command that is a class. Commands with much in common can then share code by inheritance. */
public abstract class ToolCommand {
    private final Command description;
    private @Nullable ParsedFlags flags;

    protected ToolCommand(Command description) {
        this.description = description;
    }

    public final Command command() {
        return description.does(given -> {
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

    /** One of {@link #arguments}. */
    protected final String argument(int index) {
        return arguments().get(index);
    }
}
