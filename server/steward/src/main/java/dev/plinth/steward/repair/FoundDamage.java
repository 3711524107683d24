package dev.plinth.steward.repair;

import dev.plinth.server.observability.Log;
import dev.plinth.server.state.storage.MarkFile;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** What is known about damage in a running member's files. Thread-safe. */
public final class FoundDamage {
    private final MarkFile mark;
    private final Log log;
    private volatile @Nullable String text;

    /**
     * @param mark makes the next start ask for a repair. It is still set if the others have refused
     */
    public FoundDamage(MarkFile mark, Log log) throws IOException {
        this.mark = mark;
        this.log = log;
        this.text = mark.isSet() ? mark.text() : null;
    }

    /** Names the file and the location; null if no damage is known. */
    public @Nullable String text() {
        return text;
    }

    void found(String damage) {
        log.error("found damaged files while running", "error", damage);
        text = damage;
    }

    /** A check of all files has found no damage. */
    synchronized void nothing() throws IOException {
        text = null;
        mark.clear();
    }

    /** Makes the next start ask for a repair. */
    synchronized void mark() throws IOException {
        String damage = text;
        if (damage != null && !mark.isSet()) {
            mark.set(damage);
        }
    }
}
