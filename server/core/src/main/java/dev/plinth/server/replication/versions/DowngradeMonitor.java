package dev.plinth.server.replication.versions;

import dev.plinth.server.replication.member.LocalMember;

/**
 * On the leader, ends a downgrade when every member runs the target version. Other members do
 * nothing, because only the leader knows all versions.
 */
public final class DowngradeMonitor {
    private final LocalMember member;
    private final MemberVersionPoller versionPoller;
    private final Downgrades downgrades;

    public DowngradeMonitor(
            LocalMember member, MemberVersionPoller versionPoller, Downgrades downgrades) {
        this.member = member;
        this.versionPoller = versionPoller;
        this.downgrades = downgrades;
    }

    /**
     * Ends the downgrade if it is complete. The maintenance thread calls this regularly. A second
     * call before the end has been applied does no harm.
     */
    public void finishIfComplete() {
        String target = member.downgradeTarget();
        MemberVersionPoller.Round round = versionPoller.latestRound();
        // The round is the latest poll of the members' versions. It is null unless this member
        // leads.
        if (target != null && round != null && round.allHaveVersion(target)) {
            downgrades.finish();
        }
    }
}
