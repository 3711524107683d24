package dev.plinth.server.clients.call;

import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.server.clients.budget.StoreMemory;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.replication.member.LocalMember;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * The states in which a store refuses valid calls on this member, whoever makes them. The health
 * checks, the metrics, the status and {@code plinth ctl doctor} all get them from here. Each state
 * is tested with the same method that decides the refusal. A new limit must be listed here, or all
 * those reports will show the store as healthy while it refuses calls.
 *
 * <p>The texts name no key, user or path, because the health checks need no login. Any thread.
 */
public enum Obstacle {
    NO_VERSION,
    NO_LEADER,
    LEARNER,
    DAMAGE,
    ALARM_NOSPACE,
    ALARM_CORRUPT,
    DISK_STALL,
    QUOTA(
            "the database has reached its quota, so puts are refused",
            "Delete keys, compact and defragment, or raise the quota."),
    DISK(
            "the disk is nearly full, so puts are refused",
            "Free some space on it, or enlarge it. Deletes, compactions and defragmentations still work."),
    SNAPSHOT(
            "the disk has no room for the leader's snapshot, so this member cannot catch up",
            "Free as much space as the database takes, or enlarge the disk."),
    INDEX(
            "the key index has used up its memory, so puts are refused",
            "Delete keys and compact, or give the member more memory."),
    LEASES(
            "the leases have used up their memory, so new leases and puts with a lease are refused",
            "Revoke leases, or give the member more memory."),
    SETTINGS(
            "users, roles, alarms and prefix quotas have used up their memory, so more are refused",
            "Delete some of them, or give the member more memory."),
    TOKENS(
            "the tokens have used up their memory, so logins are refused",
            "Reuse tokens and let the others expire, or give the member more memory."),
    CALLS(
            "the open calls have used up their memory, so new calls are refused",
            "Close some streams, or give the member more memory.");

    /**
     * The prefix of each error in a status response that reports a {@linkplain #isShortage
     * shortage}.
     */
    public static final String ERROR_PREFIX = "etcdserver: plinth: refusing calls: ";

    private final String text;
    private final String remedy;

    /**
     * Creates an obstacle without a text of its own, because the tools describe it in etcd's words.
     */
    Obstacle() {
        this("", "");
    }

    Obstacle(String text, String remedy) {
        this.text = text;
        this.remedy = remedy;
    }

    /** The obstacles that a store has now. This changes and counts nothing. */
    public static List<Obstacle> of(MemberState state) {
        return Stream.of(values()).filter(each -> each.isPresent(state)).toList();
    }

    /** The obstacles that a store has now and that are a {@linkplain #isShortage shortage}. */
    public static List<Obstacle> shortagesOf(MemberState state) {
        return of(state).stream().filter(Obstacle::isShortage).toList();
    }

    /**
     * The shortages that make a store unhealthy to etcd's clients: in {@code /health} and in the
     * errors of its status. Operators' tools restart an unhealthy member or send it no calls, and
     * often all members have the same shortage. So, as with etcd's NOSPACE alarm, a shortage counts
     * only if no put succeeds.
     */
    public static List<Obstacle> thatFailHealthCheck(MemberState state) {
        return Stream.of(values())
                .filter(each -> each.failsHealth(state) && each.isPresent(state))
                .toList();
    }

    /** Whether {@link #thatFailHealthCheck} reports this obstacle when it is present. */
    private boolean failsHealth(MemberState state) {
        return switch (this) {
            case DISK, SNAPSHOT, INDEX, CALLS -> true;
            case SETTINGS -> state.policy().arePutsRefused();
            // Puts go on, and a restart would renew all leases.
            case LEASES, TOKENS -> false;
            // As in etcd, the store is healthy until the first refused put raises the alarm.
            case QUOTA -> false;
            // These are no shortages. Health checks and the status report them in etcd's words.
            case NO_VERSION, NO_LEADER, LEARNER, DAMAGE, ALARM_NOSPACE, ALARM_CORRUPT -> false;
            // Health checks ask the DiskWatchdog, and the status has an error of its own.
            case DISK_STALL -> false;
        };
    }

    private boolean isPresent(MemberState state) {
        LocalMember member = state.member();
        StoreMemory memory = state.memory();
        ClientPolicy policy = state.policy();
        return switch (this) {
            case NO_VERSION -> member.clusterVersion() == null;
            case NO_LEADER -> !member.expectsLeader();
            case LEARNER -> CallGuard.refusesAsLearner(member, state.servesAsLearner());
            case DAMAGE -> member.damage() != null;
            case DISK_STALL -> member.disk().isBlocked();
            case ALARM_NOSPACE -> state.alarms().isActive(AlarmType.NOSPACE);
            case ALARM_CORRUPT -> state.alarms().isActive(AlarmType.CORRUPT);
            // The next put raises the alarm NOSPACE. From then on, only the alarm is reported.
            case QUOTA -> state.quota().isFull() && !ALARM_NOSPACE.isPresent(state);
            case DISK -> memory.isDiskShort();
            case SNAPSHOT -> memory.isBehindRefusedSnapshot(member.appliedIndex());
            case INDEX -> memory.mustCompact();
            case LEASES -> memory.areLeasesFull();
            case SETTINGS -> policy.areSettingsFull();
            case TOKENS -> policy.areTokensFull();
            case CALLS -> policy.callQuota().wouldRefuse(OpenCallCharge.USUAL_BYTES);
        };
    }

    /**
     * Whether this obstacle is a <i>shortage</i>: a lack of space or memory for which no alarm is
     * active. Only shortages have a text and a remedy. Clients must still reach such a store to
     * make room, and a restart does not help.
     */
    public boolean isShortage() {
        return !text.isEmpty();
    }

    /** Its name in the metrics, such as {@code no-leader}. */
    public String label() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    public String text() {
        return text;
    }

    public String remedy() {
        return remedy;
    }
}
