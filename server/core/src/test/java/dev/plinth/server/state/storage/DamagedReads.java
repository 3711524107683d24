package dev.plinth.server.state.storage;

import dev.plinth.pagestore.error.DamagedPage;
import dev.plinth.pagestore.error.DatabaseException;
import java.nio.file.Path;
import java.util.List;

/** Plays a reader that meets a damaged page. The file stays intact. */
public final class DamagedReads {
    private DamagedReads() {}

    public static void meet(PageDamage damage, long page) {
        damage.record(
                new DamagedPage(
                        new DatabaseException.Corrupted(Path.of("db"), page, "wrong checksum"),
                        List.of()));
    }
}
