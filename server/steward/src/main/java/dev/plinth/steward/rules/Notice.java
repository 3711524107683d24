package dev.plinth.steward.rules;

import dev.plinth.server.shared.observe.Log;
import java.util.function.BiConsumer;

/** Logs a lasting condition once, and again when its reason changes. Thread-safe. */
public final class Notice {
    private final String message;
    private final BiConsumer<String, Object[]> line;
    private String last = "";

    /**
     * @param line a method of {@link Log}
     */
    public Notice(String message, BiConsumer<String, Object[]> line) {
        this.message = message;
        this.line = line;
    }

    /** The condition with its reason; empty if it does not hold. */
    public synchronized String text() {
        return last.isEmpty() ? "" : message + ": " + last;
    }

    /** An empty reason means that the condition has ended. */
    public synchronized void because(String reason) {
        if (!reason.isEmpty() && !reason.equals(last)) {
            line.accept(message, new Object[] {"reason", reason});
        }
        last = reason;
    }
}
