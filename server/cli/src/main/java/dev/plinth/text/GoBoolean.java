package dev.plinth.text;

import org.jspecify.annotations.Nullable;

/** Reads booleans like Go's {@code strconv.ParseBool}. */
public final class GoBoolean {
    private GoBoolean() {}

    /** Returns null if the text is not a boolean. */
    public static @Nullable Boolean parse(String text) {
        return switch (text) {
            case "1", "t", "T", "TRUE", "true", "True" -> true;
            case "0", "f", "F", "FALSE", "false", "False" -> false;
            default -> null;
        };
    }
}
