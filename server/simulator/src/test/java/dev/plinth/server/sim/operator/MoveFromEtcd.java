package dev.plinth.server.sim.operator;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.options.Options;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.MemberJson;
import dev.plinth.server.state.cluster.Membership;
import dev.plinth.server.state.storage.EngineOptions;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.Consumer;

/**
 * The members start on directories as etcd up to 3.5.19 leaves them. Their logs and snapshots are
 * right, but their databases may lack a promotion or list former members. That is no slip of the
 * operator, so nothing may be refused.
 */
final class MoveFromEtcd extends Procedure {
    enum Defect {
        NONE,
        PROMOTION_MISSING,
        FORMER_MEMBERS
    }

    MoveFromEtcd(Cluster cluster) {
        super(cluster);
    }

    @Override
    void run(boolean hasDefect) {
        Defect defect = draw(Defect.values(), hasDefect);
        Machine founder = cluster.machines.getFirst();
        List<Machine> promoted = new ArrayList<>();
        while (cluster.machines.size() < 3) {
            Machine machine = cluster.newMachine();
            machine.runsOlderRelease = true;
            cluster.machines.add(machine);
            cluster.add(founder, machine);
            promoted.add(machine);
            cluster.write(world.random.nextInt(4));
        }
        List<Machine> order = new ArrayList<>(cluster.machines);
        Collections.shuffle(order, world.random);
        boolean isRolling = world.random.nextBoolean();
        for (Machine machine : order) {
            machine.stop();
            switch (defect) {
                case NONE -> {}
                case PROMOTION_MISSING -> edit(machine, database -> demote(database, promoted));
                case FORMER_MEMBERS -> edit(machine, MoveFromEtcd::addFormerMembers);
            }
            machine.runsOlderRelease = false;
            if (isRolling) {
                cluster.write(1);
                machine.start();
                cluster.awaitStart(cluster.machines);
                var _ = AgreementCheck.run(world);
            }
        }
        finish();
    }

    private static void edit(Machine machine, Consumer<Backend> change) {
        Options options = MemberProcess.small(EngineOptions.SERVER).database();
        try (Backend database =
                Backend.open(
                        Database.open(
                                machine.disk(),
                                Machine.DATA_DIR.resolve("member/snap/db"),
                                options),
                        BackendOptions.DEFAULT)) {
            database.beginMaintenance();
            change.accept(database);
            database.endMaintenance();
            database.forceCommit();
        }
    }

    private static void demote(Backend database, List<Machine> promoted) {
        for (ClusterMember member : Membership.read(database).list()) {
            if (promoted.stream().anyMatch(each -> member.peerUrls().contains(each.url))) {
                store(
                        database,
                        new ClusterMember(
                                member.id(),
                                member.name(),
                                member.peerUrls(),
                                member.clientUrls(),
                                /* isLearner= */ true));
            }
        }
    }

    private static void addFormerMembers(Backend database) {
        for (int id = 101; id <= 103; id++) {
            store(
                    database,
                    new ClusterMember(
                            id,
                            "former" + id,
                            List.of("http://127.0.0." + id + ":2380"),
                            /* clientUrls= */ List.of(),
                            /* isLearner= */ false));
        }
    }

    private static void store(Backend database, ClusterMember member) {
        database.put(
                SchemaBucket.MEMBERS,
                MemberIds.text(member.id()).getBytes(UTF_8),
                MemberJson.write(member).getBytes(UTF_8));
    }
}
