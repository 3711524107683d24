package dev.plinth.server.sim.operator;

import static dev.plinth.server.sim.SimulationOptions.SECOND;

import java.util.List;

/** Lets days pass, so that the backups make full copies and delete what has expired. */
final class Aging {
    private Aging() {}

    /**
     * @param restarted members that may be restarted meanwhile, which changes their segment
     */
    static void run(World world, List<Machine> restarted) {
        world.count("aging");
        for (int round = 0; round < 3; round++) {
            world.skip(world.pick(List.of(7L, 7L, 30L, 100L, 800L)) * World.HOUR);
            if (round == 0) {
                restarted.stream().filter(Machine::isReady).forEach(Machine::restart);
            }
            world.pass(round == 0 ? 4 * SECOND : 2 * SECOND);
            world.ledger.check();
        }
    }
}
