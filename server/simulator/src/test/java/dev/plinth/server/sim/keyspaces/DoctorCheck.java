package dev.plinth.server.sim.keyspaces;

import dev.plinth.keyspaces.admin.ClientListeners;
import dev.plinth.keyspaces.admin.KeyspaceCalls;
import dev.plinth.keyspaces.admin.MemberReport;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.keyspaces.routing.ClientInfo;
import dev.plinth.server.clients.call.Obstacle;
import dev.plinth.server.diagnostics.Diagnosis;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Violation;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Checks that the doctor of a member names every keyspace that is in trouble there. */
final class DoctorCheck {
    private static final long PAUSE_NANOS_MAX = 3 * SimulationOptions.SECOND;

    /** The client ports, which are not simulated, and have no trouble. */
    static final class OpenListeners implements ClientListeners {
        @Override
        public boolean hasTls() {
            return true;
        }

        @Override
        public boolean verifiesCertificates() {
            return true;
        }

        @Override
        public @Nullable String whyPortIsUnavailable(int port) {
            return null;
        }

        @Override
        public @Nullable String whyPortIsNotOpen(int port) {
            return null;
        }

        @Override
        public List<Names> clientsLockedOutBy(Catalog next) {
            return List.of();
        }

        @Override
        public List<ClientInfo> tenantConnections() {
            return List.of();
        }

        @Override
        public CompletionStage<Void> whenMatchingCatalog() {
            return CompletableFuture.completedStage(null);
        }
    }

    private final World world;
    private final RandomGenerator random;

    DoctorCheck(World world) {
        this.world = world;
        this.random = world.newRandom();
    }

    /** Asks random members until the run ends. That wakes no keyspace. */
    void start() {
        KeyspaceProcess process = world.process(SimulatedMember.any(world.machines, random));
        if (process != null) {
            ask(process);
        }
        world.time.after(random.nextLong(PAUSE_NANOS_MAX), this::start);
    }

    void askAll() {
        world.processes().forEach(this::ask);
    }

    private void ask(KeyspaceProcess process) {
        process.run(() ->
                process.mainClient()
                        .ask(
                                KeyspaceCalls.REPORT,
                                new MemberReport.Request("", MemberReport.Detail.FINDINGS),
                                MemberReport.class,
                                report -> compare(process, report.findings())));
    }

    private void compare(KeyspaceProcess process, List<Diagnosis> findings) {
        for (Keyspace keyspace : process.view().catalog().keyspaces()) {
            String trouble =
                    keyspace.state() == Keyspace.State.ACTIVE ? trouble(process, keyspace) : null;
            if (trouble == null) {
                continue;
            }
            world.count("trouble for the doctor");
            if (findings.stream()
                    .filter(finding -> finding.level().compareTo(Diagnosis.Severity.WARNING) >= 0)
                    .noneMatch(finding -> finding.text().contains(keyspace.name()))) {
                world.fail(
                        new Violation(
                                "coverage",
                                "the doctor of member %d leaves out %s, which has %s: %s"
                                        .formatted(
                                                process.machine.index(),
                                                keyspace.name(),
                                                trouble,
                                                findings)));
            }
        }
    }

    /** Null if there is none. A learner and a group without a version are only on their way. */
    private static @Nullable String trouble(KeyspaceProcess process, Keyspace keyspace) {
        Replica replica = process.view().replica(keyspace.clusterId());
        if (replica == null || replica.stopReason() != null) {
            return "no replica";
        }
        if (replica.hasDamagedPage()) {
            return "a damaged page";
        }
        return Obstacle.of(replica.services().state()).stream()
                .filter(each -> each != Obstacle.LEARNER && each != Obstacle.NO_VERSION)
                .map(Obstacle::label)
                .findFirst()
                .orElse(null);
    }
}
