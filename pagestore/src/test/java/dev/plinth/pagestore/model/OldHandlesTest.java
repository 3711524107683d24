package dev.plinth.pagestore.model;

import dev.plinth.pagestore.options.FreelistKind;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.sim.SimulatedDisk;
import dev.plinth.walio.peers.Sizes;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs {@link OldHandles}. {@code -Dplinth.workloads} sets the number of workloads. */
@Tag("slow")
class OldHandlesTest {
    private static final int WORKLOADS = Integer.getInteger("plinth.workloads", Sizes.of(10, 300));

    @Test
    void everyHandleWorksOrThrowsTheDocumentedException() {
        for (long seed = 1; seed <= WORKLOADS; seed++) {
            SimulatedDisk disk = new SimulatedDisk();
            disk.makeDurableDirectory(Path.of("/data"));
            // A large page has so many elements that a committed leaf is divided too.
            Options options =
                    Options.defaults()
                            .withPageSize(seed % 3 == 0 ? 16384 : 1024)
                            .withFreelist(seed % 4 == 0 ? FreelistKind.ARRAY : FreelistKind.BITMAP);
            try {
                OldHandles.run(disk, Path.of("/data/db"), options, seed);
            } catch (RuntimeException | AssertionError e) {
                throw new AssertionError("seed " + seed, e);
            }
        }
    }
}
