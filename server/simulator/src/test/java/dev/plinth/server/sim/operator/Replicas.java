package dev.plinth.server.sim.operator;

import java.util.List;

/** The operator raises {@code --max-learners} member by member, and adds two replicas. */
final class Replicas extends Procedure {
    enum Slip {
        NONE,
        /** Some members keep their old limit. */
        LIMIT_DIFFERS,
        /** A replica has a quota that its database exceeds. */
        QUOTA_DIFFERS,
        /** The limit is lowered again at some members, which then replay their logs. */
        LIMIT_LOWERED
    }

    private static final String LIMIT = "max-learners";

    Replicas(Cluster cluster) {
        super(cluster);
    }

    @Override
    void run(boolean hasSlip) {
        Slip slip = draw(Slip.values(), hasSlip);
        List<Machine> voters = cluster.voters();
        Machine via = world.pick(voters);
        List<Machine> some = world.someOf(voters);
        cluster.usualFlags.put(LIMIT, "3");
        for (Machine machine : voters) {
            if (slip == Slip.LIMIT_DIFFERS && some.contains(machine) && !machine.equals(via)) {
                world.slip("leaves the limit of " + machine);
            } else {
                restartWith(machine, "3");
            }
        }
        for (int i = 0; i < 2; i++) {
            Machine replica = cluster.newMachine();
            replica.flags.put("replica", "true");
            if (slip == Slip.QUOTA_DIFFERS && i == 0) {
                world.slip("gives " + replica + " a small quota");
                replica.flags.put("quota-backend-bytes", "1");
            }
            cluster.machines.add(replica);
            cluster.learners.add(replica);
            perform(
                    List.of(new Step("add " + replica, () -> cluster.add(via, replica))),
                    StepSlip.NONE);
        }
        if (slip == Slip.LIMIT_LOWERED) {
            world.slip("lowers the limit of " + some);
            for (Machine machine : some) {
                machine.losePower();
                restartWith(machine, "1");
            }
        }
        finish();
        // An alarm would come after the first write.
        finish();
    }

    private void restartWith(Machine machine, String limit) {
        machine.flags.put(LIMIT, limit);
        machine.restart();
        cluster.awaitStart(List.of(machine));
    }
}
