package dev.plinth.steward.repair;

import dev.plinth.server.observability.Log;
import dev.plinth.server.state.storage.MarkFile;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Remembers the damage that the {@link Scrub} or another reader has found in a running member's
 * files, until a repair or a clean scrub. It can also write the damage to a mark file, which makes
 * the next start ask for a repair. Thread-safe.
 */
public final class FoundDamage {
    private final MarkFile mark;
    private final Log log;
    private volatile @Nullable String text;

    /**
     * @param mark the file that makes the next start ask for a repair. It is already set if the
     *     other members have refused a repair. Its text then describes the known damage
     */
    public FoundDamage(MarkFile mark, Log log) throws IOException {
        this.mark = mark;
        this.log = log;
        this.text = mark.isSet() ? mark.text() : null;
    }

    /** Returns a text that names the damaged file and the location; null if no damage is known. */
    public @Nullable String text() {
        return text;
    }

    /** Whether damage has been found, and has not been repaired or disproved since. */
    public boolean isKnown() {
        return text != null;
    }

    void record(String damage) {
        log.error("found damaged files while running", "error", damage);
        text = damage;
    }

    /** Forgets the damage, because a check of all files has found none. */
    synchronized void clear() throws IOException {
        text = null;
        mark.clear();
    }

    /** Makes the next start ask for a repair. */
    synchronized void writeMark() throws IOException {
        String damage = text;
        if (damage != null && !mark.isSet()) {
            mark.set(damage);
        }
    }
}
