package dev.plinth.server.boot.takeover;

import dev.plinth.server.observability.Log;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Locale;
import java.util.Map;

/**
 * Tells the script {@code plinth-reload} how far a take-over is, through the file that it names.
 */
final class TakeOverResult {
    enum State {
        PENDING,
        COMPLETE,
        FAILED
    }

    /** Empty if nobody waits for the result. */
    private final String file;

    private final Log log;

    TakeOverResult(Map<String, String> environment, Log log) {
        this.file = environment.getOrDefault("PLINTH_TAKE_OVER_RESULT", "");
        this.log = log;
    }

    void report(State state) {
        if (file.isEmpty()) {
            return;
        }
        try {
            // This overwrites the last word in place, because the script must never see an empty
            // file again.
            Files.writeString(
                    Path.of(file),
                    String.format(Locale.ROOT, "%-8s\n", state.name().toLowerCase(Locale.ROOT)),
                    StandardOpenOption.WRITE);
        } catch (IOException e) {
            log.warn("take-over: cannot report the result", "error", e.toString());
        }
    }
}
