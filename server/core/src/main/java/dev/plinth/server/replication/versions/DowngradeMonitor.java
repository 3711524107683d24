package dev.plinth.server.replication.versions;

import dev.plinth.server.replication.member.LocalMember;

/**
 * On the leader, ends a downgrade when every member runs the target version. Other members do
 * nothing, because only the leader knows all versions.
 */
public final class DowngradeMonitor {
    private final LocalMember member;
    private final MemberVersionPoller releases;
    private final Downgrades downgrades;

    public DowngradeMonitor(
            LocalMember member, MemberVersionPoller releases, Downgrades downgrades) {
        this.member = member;
        this.releases = releases;
        this.downgrades = downgrades;
    }

    /**
     * Ends the downgrade if it is complete. The maintenance thread calls this regularly, possibly
     * again before the end has been applied, which does no harm.
     */
    public void turn() {
        String target = member.downgradeTarget();
        MemberVersionPoller.Round known = releases.round();
        // round() has the members' versions only on the leader, and is null elsewhere.
        if (target != null && known != null && known.areAll(target)) {
            downgrades.finish();
        }
    }
}
