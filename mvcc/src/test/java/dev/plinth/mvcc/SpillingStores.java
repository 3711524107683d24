package dev.plinth.mvcc;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.lease.LessorOptions;
import dev.plinth.pagestore.Database;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.nio.file.Path;

/** Opens stores on a simulated disk that move large transactions to a scratch file. */
final class SpillingStores {
    private static final Path DIR = Path.of("/data");
    static final Path FILE = DIR.resolve("db");
    static final Path SCRATCH = DIR.resolve("scratch");

    private SpillingStores() {}

    static SimulatedDisk newDisk() {
        SimulatedDisk disk = new SimulatedDisk();
        disk.makeDurableDirectory(DIR);
        return disk;
    }

    static TestMember open(SimulatedDisk disk, int spillBytes) {
        Database database =
                Database.openWithChecksums(
                        disk,
                        FILE,
                        Backend.databaseOptions()
                                .withInitialMapBytes(1 << 20)
                                .withAllocationStepBytes(64 << 10));
        Backend backend = Backend.open(database, BackendOptions.DEFAULT);
        if (spillBytes > 0) {
            backend.spillTo(disk, SCRATCH, spillBytes);
        }
        return new TestMember(backend, StoreOptions.DEFAULT, LessorOptions.DEFAULT);
    }
}
