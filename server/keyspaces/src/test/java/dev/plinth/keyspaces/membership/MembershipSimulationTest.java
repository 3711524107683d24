package dev.plinth.keyspaces.membership;

import static dev.plinth.keyspaces.membership.ModelCluster.SECOND;

import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Members come, go, crash and lose files, while their catalogs are seconds behind. The model checks
 * that no change costs a group its majority, and that the cluster removes no group's voter. In the
 * end all keyspaces must have followed.
 */
class MembershipSimulationTest {
    private static final int SEEDS = Integer.getInteger("plinth.members.seeds", 9);
    private static final int EVENTS = 40;

    @Test
    void noGroupLosesItsMajorityAndAllFollow() {
        for (int seed = 0; seed < SEEDS; seed++) {
            try {
                run(new ModelCluster(seed, 2 + seed % 3));
            } catch (AssertionError | RuntimeException e) {
                throw new AssertionError("seed " + seed + ": " + e.getMessage(), e);
            }
        }
    }

    private static void run(ModelCluster world) {
        for (int i = 0; i < 3; i++) {
            world.found(pick(world, world.voters()));
        }
        world.pass(1);
        world.lagNanosMax = 1 + world.random.nextLong(8 * SECOND);
        world.members.values().forEach(member -> member.isLossy = true);
        for (int i = 0; i < EVENTS; i++) {
            act(world);
            world.pass(world.random.nextDouble(world.random.nextBoolean() ? 0.2 : 8));
        }
        world.members.values().forEach(member -> member.isLossy = false);
        world.pass(150);
        world.assertAllFollow();
    }

    private static void act(ModelCluster world) {
        long id = pick(world, List.copyOf(world.listed.keySet()));
        ModelMember member = world.member(id);
        ModelMember caller = world.member(pick(world, world.voters()));
        ModelGroup group = pick(world, List.copyOf(world.groups.values()));
        long faultNanos = world.random.nextLong(20 * SECOND);
        if (!member.isUp() || !caller.isUp()) {
            return;
        }
        switch (world.random.nextInt(9)) {
            case 0 -> {
                member.crash();
                world.after(
                        faultNanos,
                        () -> {
                            if (world.listed.containsKey(id)) {
                                member.start();
                            }
                        });
            }
            case 1, 2 -> hang(world, group, id, faultNanos);
            case 3 -> {
                // Two losses at a time could end a keyspace, whatever the agents do.
                if (group.isWhole() && isCalm(world)) {
                    world.lastFaultAt = world.now;
                    member.replaceFiles(group);
                }
            }
            case 4 -> {
                if (world.listed.size() < 5) {
                    world.add(true);
                }
            }
            case 5, 6 ->
                    world.listed.values().stream()
                            .filter(it -> it.isLearner())
                            .forEach(it -> promote(world, caller, it.id()));
            case 7 -> {
                var _ = caller.remove(id);
            }
            default -> world.list(id, "url" + id + "-" + world.now, world.listing(id).isLearner());
        }
    }

    private static void hang(ModelCluster world, ModelGroup group, long memberId, long nanos) {
        world.lastFaultAt = world.now;
        group.hung.add(memberId);
        group.changed();
        world.after(
                nanos,
                () -> {
                    group.hung.remove(memberId);
                    group.changed();
                });
    }

    private static void promote(ModelCluster world, ModelMember caller, long id) {
        var _ =
                caller.preconditions()
                        .checkPromotion(id)
                        .thenRun(() ->
                                world.list(id, world.listing(id).peerUrls().getFirst(), false));
    }

    /** Whether no member that runs knows of a mark. */
    private static boolean isCalm(ModelCluster world) {
        return world.leaving.isEmpty()
                && world.listed.keySet().stream()
                        .map(world::member)
                        .filter(ModelMember::isUp)
                        .noneMatch(member ->
                                world.listed.keySet().stream()
                                        .anyMatch(member.preconditions()::isLeaving));
    }

    private static <T> T pick(ModelCluster world, List<T> choices) {
        return choices.get(world.random.nextInt(choices.size()));
    }
}
