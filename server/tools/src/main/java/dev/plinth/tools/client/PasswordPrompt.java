package dev.plinth.tools.client;

import dev.plinth.cli.Console;
import dev.plinth.tools.text.InputLines;
import dev.plinth.walio.io.TerminalEcho;
import java.io.IOException;

/** Asks for a password. If the input is a terminal, the typed text stays hidden. */
public final class PasswordPrompt {
    private PasswordPrompt() {}

    /** Prints the question and reads a line. Returns an empty text at the end of the input. */
    public static String ask(Console console, String question) throws IOException {
        // Switch the echo off before the question appears, so that the terminal never shows a
        // quickly typed answer. set() returns whether the echo was on; only then must it be
        // restored.
        if (!console.isInputTerminal() || !TerminalEcho.set(/* isOn= */ false)) {
            return read(console, question);
        }
        Thread onSignal = new Thread(PasswordPrompt::restoreEcho, "echo");
        Runtime.getRuntime().addShutdownHook(onSignal);
        try {
            return read(console, question);
        } finally {
            restoreEcho();
            Runtime.getRuntime().removeShutdownHook(onSignal);
        }
    }

    private static String read(Console console, String question) throws IOException {
        console.print(question);
        console.flush();
        String line = new InputLines(console.in()).next();
        console.println("");
        console.flush();
        return line == null ? "" : line;
    }

    private static void restoreEcho() {
        try {
            boolean _ = TerminalEcho.set(/* isOn= */ true);
        } catch (IOException _) {
            // The terminal has been closed.
        }
    }
}
