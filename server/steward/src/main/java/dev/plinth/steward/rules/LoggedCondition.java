package dev.plinth.steward.rules;

import dev.plinth.steward.survey.AutopilotStatus;
import java.util.function.BiConsumer;

/** Logs a lasting condition once, and again when its reason changes. Thread-safe. */
public final class LoggedCondition {
    private final String message;
    private final BiConsumer<String, Object[]> logMethod;
    private final boolean needsOperator;
    private String lastReason = "";

    /**
     * @param logMethod writes the log line, such as {@code log::warn}
     */
    public LoggedCondition(String message, BiConsumer<String, Object[]> logMethod) {
        this(message, logMethod, false);
    }

    private LoggedCondition(
            String message, BiConsumer<String, Object[]> logMethod, boolean needsOperator) {
        this.message = message;
        this.logMethod = logMethod;
        this.needsOperator = needsOperator;
    }

    /**
     * Creates an abnormal condition, which may last until the operator acts. Its {@link #text} says
     * so.
     */
    public static LoggedCondition forOperator(
            String message, BiConsumer<String, Object[]> logMethod) {
        return new LoggedCondition(message, logMethod, true);
    }

    /**
     * Returns the message and the reason, for the member's report; empty if the condition does not
     * hold.
     */
    public synchronized String text() {
        String prefix = needsOperator ? AutopilotStatus.NEEDS_OPERATOR : "";
        return lastReason.isEmpty() ? "" : prefix + message + ": " + lastReason;
    }

    /**
     * Sets the reason, and logs it if it is new. An empty reason means that the condition has
     * ended.
     */
    public synchronized void setReason(String reason) {
        if (!reason.isEmpty() && !reason.equals(lastReason)) {
            logMethod.accept(message, new Object[] {"reason", reason});
        }
        lastReason = reason;
    }
}
