package dev.plinth.walio.check;

import java.util.Locale;

/** How serious a {@link Finding} is, in ascending order. */
public enum Level {
    /** Good to know; at most, something is slower. */
    INFO,
    /**
     * Availability or speed is at risk, or durability depends on something that we cannot verify.
     */
    WARNING,
    /**
     * Acknowledged writes can be lost, or the member cannot run. With {@code --strict-storage}, the
     * server refuses to start.
     */
    ERROR;

    /** The level's name in logs and JSON. */
    public String word() {
        return name().toLowerCase(Locale.ROOT);
    }
}
