package dev.plinth.server.sim.keyspaces;

import dev.plinth.server.backup.BackupReport;
import dev.plinth.server.backup.BackupStatus;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.sim.backup.BackupCheck;
import dev.plinth.server.sim.backup.KeyspaceBackups;
import dev.plinth.server.state.cluster.MemberIds;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;

/**
 * Asks the leader of each keyspace about its backup. What it reports must be restorable, whether
 * the keyspace is busy or quiescent. If its backup fails, the metrics of the member must name it.
 */
final class KeyspaceBackupCheck {
    private static final long PAUSE_NANOS = 1500 * SimulationOptions.MILLI;

    /** A revision that was restored, after so many losses of the target. */
    private record Proof(long revision, int losses) {}

    private final World world;
    private final Map<Tenant, BackupCheck> checks = new HashMap<>();
    private final Map<Tenant, Proof> proofs = new HashMap<>();

    KeyspaceBackupCheck(World world) {
        this.world = world;
    }

    /** Asks until the run ends. That wakes no keyspace. */
    void start() {
        for (Tenant tenant : world.active()) {
            for (ReplicaSlot slot : tenant.present()) {
                KeyspaceProcess process = world.process(slot.machine);
                if (process != null && leads(tenant, slot)) {
                    process.run(() -> ask(process, tenant));
                }
            }
        }
        world.time.after(PAUSE_NANOS, this::start);
    }

    /** A deposed leader cannot know yet what its successor has replaced. */
    private static boolean leads(Tenant tenant, ReplicaSlot slot) {
        return slot.isUp()
                && slot.member().leaderId() == slot.member().memberId()
                && tenant.store.committed.isNewestLeader(slot.member().raftTerm());
    }

    private void ask(KeyspaceProcess process, Tenant tenant) {
        LocalClient client = process.client(tenant.clusterId);
        if (client == null) {
            return;
        }
        client.ask(
                InsightCalls.BACKUP_STATUS,
                Map.of(),
                BackupReport.class,
                report -> {
                    try {
                        if (tenant.isActive() && leads(tenant, tenant.slot(process.machine))) {
                            compare(process, tenant, Objects.requireNonNull(report.status()));
                        }
                    } catch (Violation e) {
                        world.fail(e);
                    }
                });
    }

    private void compare(KeyspaceProcess process, Tenant tenant, BackupStatus status) {
        KeyspaceBackups backups = process.backups();
        int member = process.machine.index();
        String series = "plinth_keyspace_backup_in_trouble{keyspace=\"" + tenant.name + "\"} 1";
        if (!status.problems().isEmpty()) {
            world.count("backup of keyspace fails");
            if (!backups.metricsPage().contains(series)) {
                throw new Violation(
                        "coverage",
                        "the metrics of member %d leave out %s: %s"
                                .formatted(member, tenant, status.problems()));
            }
        }
        Proof proof = new Proof(status.revision(), world.backups.losses());
        if (status.revision() > 0
                && !backups.mayHaveMissedLoss()
                && !proof.equals(proofs.get(tenant))) {
            checks.computeIfAbsent(
                            tenant, _ -> BackupCheck.ofKeyspace(MemberIds.text(tenant.clusterId)))
                    .require(member, status, world.backups.archiveOf(tenant.name));
            proofs.put(tenant, proof);
            world.count("keyspace restored from backup");
        }
    }

    /** Whether the newest revision of each keyspace was restored since the target's last loss. */
    boolean isUpToDate() {
        return world.active().stream()
                .allMatch(tenant ->
                        tenant.present().stream()
                                .allMatch(slot ->
                                        slot.isUp()
                                                && new Proof(
                                                                slot.store().currentRevision(),
                                                                world.backups.losses())
                                                        .equals(proofs.get(tenant))));
    }

    /** Compares all restores of a keyspace with its log. */
    void compareWithLog(Tenant tenant) {
        BackupCheck check = checks.get(tenant);
        if (check != null) {
            check.compareWith(tenant.store.committed, tenant.store.newModel());
        }
    }
}
