package dev.plinth.cli;

import dev.plinth.text.FileErrors;
import java.io.IOException;

/** A command's action that may end with an I/O error. */
@FunctionalInterface
public interface IoAction {
    void run(ParsedFlags flags)
            throws IOException, InterruptedException, ToolFailure, CommandFailure;

    /**
     * Wraps {@code action} for {@link Command#does}. After an I/O error, the wrapper prints a line
     * such as {@code plinth cluster: c/layout: permission denied}.
     *
     * @param program start of that line
     * @param exitCode exit code after an I/O error
     */
    static Command.Action withErrorReporting(
            String program, int exitCode, Console console, IoAction action) {
        return flags -> {
            try {
                action.run(flags);
            } catch (IOException e) {
                console.flush();
                console.error(program + ": " + FileErrors.text(e));
                throw ToolFailure.silent(exitCode);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw ToolFailure.error("interrupted");
            }
        };
    }
}
