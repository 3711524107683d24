package dev.plinth.server.clients.api.shared;

import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.AlarmType;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.ByteSizes;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.apply.BackendQuota;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * Rejects writes that would exceed the database's size limit. The services call this before any
 * other check. Also raises the alarm that stops writes on all members.
 */
public final class SpaceCheck {

    private final BackendQuota quota;
    private final LocalMember member;
    private final AlarmStore alarms;
    private final Proposer proposer;
    private final Log log;

    /** Whether a proposed alarm has no result yet. */
    private final AtomicBoolean isAlarmPending = new AtomicBoolean();

    /** Proposes alarms through the given member. */
    public SpaceCheck(BackendQuota quota, AlarmStore alarms, LocalMember member, Log log) {
        this.log = log;
        this.quota = quota;
        this.alarms = alarms;
        this.member = member;
        this.proposer =
                new Proposer(
                        member, /* requestBytesMax= */ Integer.MAX_VALUE, MemoryBudget.unbounded());
    }

    public void check(long chargeBytes) throws RefusedException {
        if (!quota.admits(chargeBytes)) {
            raiseAlarm();
            throw RefusedException.of(EtcdError.NO_SPACE);
        }
    }

    /**
     * Proposes an alarm that this member is out of space, without waiting for it. Does nothing if
     * the alarm is active or already proposed: clients may repeat refused writes as fast as they
     * can, and each proposal is written to the log of every member. A provisional member only
     * refuses the writes, because the alarm would outlast its quota.
     */
    public void raiseAlarm() {
        if (!isAlarmPending.compareAndSet(false, true)) {
            return;
        }
        // Check this only after setting the flag, because an earlier proposal may just have
        // activated the alarm.
        if (alarms.isActive(AlarmType.NOSPACE, member.memberId()) || member.isProvisional()) {
            isAlarmPending.set(false);
            return;
        }
        log.warn(
                "message exceeded backend quota; raising alarm",
                "quota-size-bytes",
                quota.limitBytes(),
                "quota-size",
                ByteSizes.text(quota.limitBytes()),
                "error",
                "etcdserver: no space");
        proposeAlarm();
    }

    private void proposeAlarm() {
        AlarmRequest alarm =
                AlarmRequest.newBuilder()
                        .setAction(AlarmRequest.AlarmAction.ACTIVATE)
                        .setMemberID(member.memberId())
                        .setAlarm(AlarmType.NOSPACE)
                        .build();
        try {
            proposer.propose(
                    InternalRaftRequest.ALARM_FIELD_NUMBER,
                    alarm,
                    Caller.NOBODY,
                    new Proposer.Outcome() {
                        @Override
                        public void applied(ApplyResult result) {
                            isAlarmPending.set(false);
                            log.warn(
                                    "alarm raised: the database has reached its quota; compact,"
                                            + " defragment and disarm (plinth ctl compact, defrag,"
                                            + " alarm disarm), or raise --quota-backend-bytes at"
                                            + " all members (for a keyspace: ctl keyspace update)");
                        }

                        @Override
                        public void failed(RefusedException reason) {
                            isAlarmPending.set(false);
                            log.warn("alarm for lack of space not raised: " + reason.error());
                        }
                    });
        } catch (RefusedException e) {
            throw new IllegalStateException("an alarm cannot be too large", e);
        }
    }
}
