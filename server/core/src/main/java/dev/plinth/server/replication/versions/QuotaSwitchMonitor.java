package dev.plinth.server.replication.versions;

import dev.plinth.mvcc.quota.NamespaceQuotas;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.replication.member.PeerPrograms;
import dev.plinth.server.replication.member.PeerPrograms.Program;
import dev.plinth.server.state.apply.ClusterRow;
import dev.plinth.server.state.apply.QuotaSwitch;
import dev.plinth.server.state.cluster.ClusterMember;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongPredicate;

/**
 * Switches the prefix quotas off when a member runs etcd, and on again once every member is
 * connected and runs Plinth. A member that is down could come back as etcd, so it keeps them off.
 *
 * <p>Every member does this, because the leader may be an etcd, and because only a member itself
 * knows that its {@link QuotaSwitch} rests on a presumption. It does so even without any quota,
 * since an etcd accepts a quota and the puts beyond it at any time. Once there are quotas, it also
 * writes the row that says "on", so that no member later presumes otherwise.
 */
public final class QuotaSwitchMonitor {
    private final LocalMember member;
    private final QuotaSwitch quotaSwitch;
    private final NamespaceQuotas quotas;
    private final PeerPrograms programs;
    private final LongPredicate isConnected;
    private final RefusedEntryGuard guard;
    private final Log log;
    private final AtomicBoolean isProposing = new AtomicBoolean();
    private volatile boolean isCaughtUp;
    private boolean isLoggedAsOff;

    /** Begins to react to contacts with etcd. Create it before the member connects to others. */
    public QuotaSwitchMonitor(
            LocalMember member,
            QuotaSwitch quotaSwitch,
            NamespaceQuotas quotas,
            PeerPrograms programs,
            LongPredicate isConnected,
            RefusedEntryGuard guard,
            Log log) {
        this.member = member;
        this.quotaSwitch = quotaSwitch;
        this.quotas = quotas;
        this.programs = programs;
        this.isConnected = isConnected;
        this.guard = guard;
        this.log = log;
        programs.onEtcd(this::onEtcd);
    }

    /** Adds the gauge from which {@code doctor} learns that the quotas are off. */
    public void register(Metrics metrics) {
        metrics.gauge(
                "plinth_namespace_quotas_off",
                "1 while there are prefix quotas, and they are off because a member may run etcd.",
                () -> hasIdleQuotas() ? 1 : 0);
    }

    /** Does not wait for the next check, so that the row precedes the etcd's first write. */
    private void onEtcd() {
        guard.onEtcd();
        quotaSwitch.presumeOffIfUnset();
        if (isUndecidedOrOn() && !othersRunning(Program.ETCD).isEmpty()) {
            propose(QuotaSwitch.OFF);
        }
    }

    /** Notes that this member's list of members is no longer one from the log's past. */
    public void markCaughtUp() {
        isCaughtUp = true;
    }

    /** Proposes the row if it is due, and logs a change. One thread calls this periodically. */
    public void check() {
        List<ClusterMember> etcds = othersRunning(Program.ETCD);
        int otherCount = member.members().size() - 1;
        quotaSwitch.allowExcess(
                !etcds.isEmpty()
                        && etcds.size() + othersRunning(Program.PLINTH).size() == otherCount);
        if (!etcds.isEmpty()) {
            if (isUndecidedOrOn()) {
                propose(QuotaSwitch.OFF);
            }
        } else if (isCaughtUp
                && (quotaSwitch.isOff() || (quotaSwitch.isUnset() && !quotas.isEmpty()))) {
            if (others().stream().allMatch(this::isConnectedPlinth)) {
                propose(QuotaSwitch.ON);
            } else if (quotaSwitch.isPresumed()) {
                propose(QuotaSwitch.OFF);
            }
        }
        guard.check(/* hasEtcd= */ !etcds.isEmpty(), isCaughtUp);
        logChange(etcds);
    }

    private boolean isUndecidedOrOn() {
        return !quotaSwitch.isOff() || quotaSwitch.isPresumed();
    }

    private boolean hasIdleQuotas() {
        return quotaSwitch.isOff() && !quotas.isEmpty();
    }

    private List<ClusterMember> others() {
        return member.members().stream().filter(each -> each.id() != member.memberId()).toList();
    }

    private List<ClusterMember> othersRunning(Program program) {
        return others().stream().filter(each -> programs.of(each.id()) == program).toList();
    }

    private boolean isConnectedPlinth(ClusterMember other) {
        Program program = programs.of(other.id());
        return program != null && program != Program.ETCD && isConnected.test(other.id());
    }

    /** A later check repeats a proposal that fails. */
    private void propose(ClusterRow row) {
        if (member.leaderId() != 0 && isProposing.compareAndSet(false, true)) {
            var _ =
                    new InternalProposer(member)
                            .proposeRow(row, /* requiredLeaderTerm= */ 0)
                            .whenComplete((_, _) -> isProposing.set(false));
        }
    }

    private void logChange(List<ClusterMember> etcds) {
        boolean isOff = hasIdleQuotas();
        if (quotaSwitch.isPresumed() || isOff == isLoggedAsOff) {
            return;
        }
        isLoggedAsOff = isOff;
        if (isOff) {
            log.warn(
                    "prefix quotas are off, because etcd cannot apply them",
                    "etcd-members",
                    etcds.stream().map(ClusterMember::name).toList(),
                    "remedy",
                    "they are on again once every member is connected and runs Plinth");
        } else if (!quotas.isEmpty()) {
            log.info("prefix quotas are on again");
        }
    }
}
