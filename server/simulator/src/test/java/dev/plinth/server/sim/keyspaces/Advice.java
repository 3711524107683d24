package dev.plinth.server.sim.keyspaces;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.server.sim.SimulatedMember;
import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Violation;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Makes the operator do what the members' messages and refusals tell it, and nothing else. Once the
 * faults have ended, that must work: no advice may keep coming although it is followed. The other
 * checks show whether it has done harm.
 */
final class Advice {
    private static final long PATIENCE_NANOS = 45 * SimulationOptions.SECOND;

    /** Advice that returns after this time concerns a new trouble. */
    private static final long GAP_NANOS = 10 * SimulationOptions.SECOND;

    private static final Pattern REPAIR =
            Pattern.compile("run \"plinth ctl keyspace repair (\\w+)\" against this member");
    private static final Pattern RESTORE =
            Pattern.compile("no leader in keyspaces? ([\\w, ]+); restore or delete");
    private static final String REMOVE = "remove such a member first";

    private record Spell(long since, long last) {}

    private final World world;
    private final KeyspaceOperator operator;
    private final Map<String, Spell> spells = new HashMap<>();

    /** What only an operator knows: the member and the keyspace that will never come back. */
    private long lostMemberId;

    private @Nullable Tenant broken;

    Advice(World world, KeyspaceOperator operator) {
        this.world = world;
        this.operator = operator;
    }

    void lostForGood(long memberId, Tenant tenant) {
        lostMemberId = memberId;
        broken = tenant;
    }

    /** Acts on a message of a member, if it gives advice. */
    void follow(SimulatedMember from, String message) {
        Matcher repair = REPAIR.matcher(message);
        Keyspace named = repair.find() ? world.catalog().byName(repair.group(1)) : null;
        if (named != null) {
            given("repair " + named.name() + " on member " + from.index(), message);
            operator.repair(from, world.tenant(named.clusterId()));
        }
        Matcher restore = RESTORE.matcher(message);
        Tenant lost = broken;
        if (restore.find()
                && lost != null
                && lost.isActive()
                && restore.group(1).contains(lost.name)) {
            given("restore " + lost.name, message);
            operator.restore(lost);
        }
        if (message.contains(REMOVE) && world.members().members().containsKey(lostMemberId)) {
            given("remove the lost member", message);
            operator.remove(lostMemberId);
        }
    }

    private void given(String advice, String message) {
        if (!world.isCalm()) {
            return;
        }
        long now = world.time.now();
        Spell before = spells.get(advice);
        long since = before == null || now - before.last() > GAP_NANOS ? now : before.since();
        spells.put(advice, new Spell(since, now));
        if (since == now) {
            world.count("advice followed");
        } else if (now - since > PATIENCE_NANOS) {
            world.fail(new Violation("advice", "it does not help to " + advice + ": " + message));
        }
    }
}
