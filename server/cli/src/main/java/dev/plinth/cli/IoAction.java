package dev.plinth.cli;

import dev.plinth.text.FileErrors;
import java.io.IOException;

/** The code of a command that may end with an I/O error. */
@FunctionalInterface
public interface IoAction {
    void run(ParsedFlags flags)
            throws IOException, InterruptedException, ToolFailure, CommandFailure;

    /**
     * Wraps {@code action} for {@link Command#does}. After an I/O error, the wrapper prints a line
     * such as {@code plinth cluster: c/layout: permission denied}.
     *
     * @param program start of that line
     * @param code exit code after an I/O error
     */
    static Command.Action reporting(String program, int code, Console console, IoAction action) {
        return flags -> {
            try {
                action.run(flags);
            } catch (IOException e) {
                console.flush();
                console.error(program + ": " + FileErrors.text(e));
                throw ToolFailure.silent(code);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw ToolFailure.error("interrupted");
            }
        };
    }
}
