package dev.plinth.steward.rules;

import dev.plinth.steward.survey.AutopilotStatus;
import java.util.function.BiConsumer;

/** Logs a lasting condition once, and again when its reason changes. Thread-safe. */
public final class LoggedCondition {
    private final String message;
    private final BiConsumer<String, Object[]> line;
    private final boolean needsOperator;
    private String last = "";

    /**
     * @param line writes the log line, such as {@code log::warn}
     */
    public LoggedCondition(String message, BiConsumer<String, Object[]> line) {
        this(message, line, false);
    }

    private LoggedCondition(
            String message, BiConsumer<String, Object[]> line, boolean needsOperator) {
        this.message = message;
        this.line = line;
        this.needsOperator = needsOperator;
    }

    /** A condition that is no part of ordinary work, and may not end unless the operator acts. */
    public static LoggedCondition forOperator(String message, BiConsumer<String, Object[]> line) {
        return new LoggedCondition(message, line, true);
    }

    /** The condition with its reason; empty if it does not hold. */
    public synchronized String text() {
        String start = needsOperator ? AutopilotStatus.NEEDS_OPERATOR : "";
        return last.isEmpty() ? "" : start + message + ": " + last;
    }

    /**
     * Sets the reason, and logs it if it is new. An empty reason means that the condition has
     * ended.
     */
    public synchronized void because(String reason) {
        if (!reason.isEmpty() && !reason.equals(last)) {
            line.accept(message, new Object[] {"reason", reason});
        }
        last = reason;
    }
}
