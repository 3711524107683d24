package dev.plinth.server.sim.keyspaces;

import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.boot.extension.KeyspaceHost;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.clients.api.maintenance.Defragmenter;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.state.cluster.Membership;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.steward.KeyspaceSteward;
import dev.plinth.steward.Steward;
import dev.plinth.steward.StewardAssembly;
import dev.plinth.steward.StewardRoutes;
import dev.plinth.steward.repair.Scrub;
import dev.plinth.steward.survey.Peers;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/** The stewards of one member and of its replicas, wired as in {@code StewardExtension}. */
final class ProcessSteward {
    private final KeyspaceProcess process;
    private final World world;
    private final StewardAssembly assembly;
    private final Steward main;

    /** By cluster ID, with {@link World#MAIN} for the main store. */
    private final Map<Long, StewardRoutes> routes = new HashMap<>();

    ProcessSteward(KeyspaceProcess process, StewardAssembly assembly) {
        this.process = process;
        this.world = process.world;
        this.assembly = assembly;
        WholeMember member = process.machine.up();
        StewardAssembly.Components components;
        try {
            assembly.onFilesOpened(member.opened());
            components =
                    assembly.components(member.opened(), new MainHost(member), peers(World.MAIN));
        } catch (StartException e) {
            throw new Violation("start", e);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        routes.put(World.MAIN, components.routes());
        main = components.steward();
        main.wakeWith(process.drive(main));
        Scrub scrub = Objects.requireNonNull(components.scrub());
        member.opened().parts().onClose("scrub's files", scrub);
        var _ = process.drive(scrub);
    }

    private Peers peers(long clusterId) {
        return new StewardCalls(world, process.machine, clusterId, task -> process.run(task::run));
    }

    CompletionStage<Set<Long>> fitToLead() {
        return main.eligibleSuccessors();
    }

    /** Null unless that store runs here. */
    @Nullable StewardRoutes routes(long clusterId) {
        return routes.get(clusterId);
    }

    MemberExtension forKeyspace(KeyspaceHost keyspace) {
        return new MemberExtension() {
            private @Nullable KeyspaceSteward own;

            @Override
            public void attach(RunningMember replica) throws StartException {
                long clusterId = replica.opened().membership().clusterId();
                try {
                    own =
                            assembly.keyspaceSteward(
                                    replica.opened(), new ReplicaHost(replica), peers(clusterId));
                } catch (IOException e) {
                    throw new StartException("cannot access member directory", e);
                }
                routes.put(clusterId, own.components().routes());
                replica.opened().parts().onClose("routes", () -> routes.remove(clusterId));
            }

            @Override
            public void start(RunningMember replica) {
                Objects.requireNonNull(own).start(replica, keyspace);
            }

            @Override
            public void stopping(boolean isSignalled) {
                Objects.requireNonNull(own).components().steward().stop();
            }
        };
    }

    private final class MainHost implements StewardAssembly.Host {
        private final WholeMember member;

        MainHost(WholeMember member) {
            this.member = member;
        }

        @Override
        public PeerTransport transport() {
            return member.transport();
        }

        @Override
        public ClusterCalls cluster() {
            return member.cluster();
        }

        @Override
        public Executor computations() {
            return process.threads.computations();
        }

        @Override
        public void defragment(long patienceNanos) {
            var _ = member.backend().defragment();
        }

        @Override
        public void startAgain(boolean isRepair) {
            process.startAgain();
        }

        @Override
        public void fail(Throwable cause) {
            world.fail(new Violation("steward", cause));
        }
    }

    private final class ReplicaHost implements StewardAssembly.Host {
        private final RunningMember replica;

        ReplicaHost(RunningMember replica) {
            this.replica = replica;
        }

        @Override
        public PeerTransport transport() {
            return replica.transport();
        }

        @Override
        public ClusterCalls cluster() {
            return replica.services().cluster().members();
        }

        @Override
        public Executor computations() {
            return replica.services().threads().computations();
        }

        @Override
        public void defragment(long patienceNanos) throws RefusedException {
            world.count("steward defragments");
            new Defragmenter(replica.services()).run(patienceNanos);
        }

        @Override
        public void startAgain(boolean isRepair) {
            Membership group = replica.opened().membership();
            Tenant tenant = world.tenant(group.clusterId());
            if (!tenant.isDamaged(group.localId())) {
                world.fail(new Violation("steward", "it gives up an intact replica of " + tenant));
            }
            world.count("steward gives up replica");
            replica.startAgain(isRepair);
        }

        @Override
        public void fail(Throwable cause) {
            world.fail(new Violation("steward", cause));
        }
    }
}
