package dev.plinth.server.sim.keyspaces;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.memory.DiskQuota;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.Violation;
import dev.plinth.walio.io.FileStatus;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Checks that a tenant is charged for each byte on the disk that it causes, and keeps its limits.
 */
final class DiskCheck {
    /** The log may take half of it. */
    static final long FLOOD_QUOTA = 2 * SmallEngines.LOG_BYTES_MIN;

    private static final int FLOOD_ENTRY_BYTES = 16 << 10;

    /** Enough to write three times the quota. */
    static final int FLOOD_ENTRIES = (int) (3 * FLOOD_QUOTA / FLOOD_ENTRY_BYTES);

    /** It only compares a long value, so no quota of the database stops it. */
    static final TxnRequest IDLE_TXN =
            TxnRequest.newBuilder()
                    .addCompare(
                            Compare.newBuilder()
                                    .setKey(ByteString.copyFromUtf8("p"))
                                    .setTarget(Compare.CompareTarget.VALUE)
                                    .setValue(ByteString.copyFrom(new byte[FLOOD_ENTRY_BYTES])))
                    .build();

    private DiskCheck() {}

    /** Beyond its limit, a log has only its current and its next segment, and entries in flight. */
    static void requireLogWithinQuota(Tenant tenant) {
        for (ReplicaSlot slot : tenant.present()) {
            long bytes =
                    slot.isUp() ? bytesOf(slot.machine, slot.opened().context().dir().wal()) : 0;
            if (bytes > FLOOD_QUOTA) {
                throw new Violation(
                        "disk",
                        "the log of %s takes %d bytes on member %d, with a quota of %d"
                                .formatted(tenant, bytes, slot.index(), FLOOD_QUOTA));
            }
        }
    }

    /**
     * Each file of the keyspaces is charged to a replica, or is of a kind that the doctor reports.
     * Call this while the keyspaces are quiescent.
     */
    static void requireAllCharged(KeyspaceProcess process) {
        Path folder = ReplicaNemesis.folder(process.machine);
        Map<Path, Long> charges = new HashMap<>();
        for (Replica replica : process.view().replicas()) {
            DiskQuota diskQuota = replica.services().memory().quotas().disk();
            diskQuota.measure();
            charges.put(replica.opened().context().dir().root(), diskQuota.usedBytes());
        }
        for (Tenant tenant : process.world.tenants()) {
            Keyspace keyspace = process.world.catalog().byClusterId(tenant.clusterId);
            if (keyspace == null
                    ? process.reportsInherited(tenant)
                    : keyspace.state() == Keyspace.State.DELETED) {
                charges.put(ReplicaNemesis.directory(process.machine, tenant), Long.MAX_VALUE);
            }
        }
        for (String name : list(process.disk, folder)) {
            long bytes = bytesOf(process.machine, folder.resolve(name));
            long charged = charges.getOrDefault(folder.resolve(name), 0L);
            if (bytes > charged && !name.endsWith(".aside")) {
                throw new Violation(
                        "disk",
                        "%s takes %d bytes on member %d, of which %d are charged"
                                .formatted(name, bytes, process.machine.index(), charged));
            }
        }
    }

    /** The product's own sum is under test, so this does not use it. */
    private static long bytesOf(SimulatedMember machine, Path path) {
        try {
            FileStatus status = machine.disk().status(path);
            return status.isDirectory()
                    ? list(machine.disk(), path).stream()
                            .mapToLong(name -> bytesOf(machine, path.resolve(name)))
                            .sum()
                    : status.allocatedBytes();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static List<String> list(SimulatedDisk disk, Path folder) {
        try {
            return disk.exists(folder) ? disk.list(folder) : List.of();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
