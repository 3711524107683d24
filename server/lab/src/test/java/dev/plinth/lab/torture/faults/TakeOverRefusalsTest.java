package dev.plinth.lab.torture.faults;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.lab.torture.faults.FaultLog.Disturbance;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

/** The take-over of m1 begins 30 s into the round. */
final class TakeOverRefusalsTest {
    private static final String BACKUP =
            "take-over: refused --backup-url: cannot write to b: b is not a directory";
    private static final String DISK =
            "take-over: refused the member's disk stalls; try again when it has caught up";
    private static final String PEERS =
            "take-over: refused the member cannot talk to a majority of the voters";
    private static final String QUORUM =
            "take-over: failed; the old process had a quorum, but this one has no leader";

    private static boolean explains(String log, Fault.Kind kind, String victim, int endSeconds) {
        long end = Duration.ofSeconds(endSeconds).toNanos();
        Disturbance fault = new Disturbance(victim, kind.cliName(), kind, 0, end, end);
        long begin = Duration.ofSeconds(30).toNanos();
        return TakeOverRefusals.findCause("m1", log::contains, begin, begin + 1, List.of(fault))
                .isPresent();
    }

    @Test
    void anOutageOfTheBackupExplainsARefusalWhileItLasts() {
        assertThat(explains(BACKUP, Fault.Kind.BACKUP_OUTAGE, "m2", 31)).isTrue();
        assertThat(explains(BACKUP, Fault.Kind.BACKUP_OUTAGE, "m2", 29)).isFalse();
    }

    @Test
    void theMembersOwnFrozenDiskExplainsARefusalUntilItHasCaughtUp() {
        assertThat(explains(DISK, Fault.Kind.STUTTERING_DISK, "m1", 31)).isTrue();
        assertThat(explains(DISK, Fault.Kind.HUNG_DISK, "m1", 29)).isTrue();
        assertThat(explains(DISK, Fault.Kind.HUNG_DISK, "m1", 10)).isFalse();
        assertThat(explains(DISK, Fault.Kind.STUTTERING_DISK, "m2", 31)).isFalse();
    }

    @Test
    void aPeerThatIsDownExplainsThatNoMajorityAnswers() {
        assertThat(explains(PEERS, Fault.Kind.KILL, "m2", 31)).isTrue();
        assertThat(explains(PEERS, Fault.Kind.KILL, "m2", 29)).isFalse();
        assertThat(explains(PEERS, Fault.Kind.TAKE_OVER, "m1", 31)).isFalse();
        assertThat(explains(PEERS, Fault.Kind.SLOW_LINK, "m2", 31)).isFalse();
    }

    @Test
    void aFaultThatCanCostTheQuorumExplainsThatTheNewProcessHasNone() {
        assertThat(explains(QUORUM, Fault.Kind.PARTITION, "m2", 31)).isTrue();
        assertThat(explains(QUORUM, Fault.Kind.SLOW_LINK, "m1", 31)).isTrue();
        assertThat(explains(QUORUM, Fault.Kind.STUTTERING_DISK, "m1", 31)).isTrue();
        assertThat(explains(QUORUM, Fault.Kind.SLOW_LINK, "m1", 29)).isFalse();
        assertThat(explains(QUORUM, Fault.Kind.BACKUP_OUTAGE, "m2", 31)).isFalse();
    }

    @Test
    void aSlowLinkExplainsThatTheOldProcessStopsLate() {
        String late = "take-over: the old process has not stopped in time, and was killed";
        assertThat(explains(late, Fault.Kind.SLOW_NETWORK, "m2", 31)).isTrue();
        assertThat(explains(late, Fault.Kind.BACKUP_OUTAGE, "m2", 31)).isFalse();
    }

    @Test
    void onlyTheSmallQuotaMayBeFull() {
        String line = "take-over: refused --quota-backend-bytes allows only %d, so all members";
        assertThat(TakeOverRefusals.namesFullQuota(line.formatted(16 << 20)::contains)).isTrue();
        assertThat(TakeOverRefusals.namesFullQuota(line.formatted(2L << 30)::contains)).isFalse();
    }

    @Test
    void aLaterFaultExplainsNothing() {
        Disturbance kill = new Disturbance("m2", "kill", Fault.Kind.KILL, 3, 4, 4);
        assertThat(TakeOverRefusals.findCause("m1", PEERS::contains, 1, 2, List.of(kill)))
                .isEmpty();
    }

    @Test
    void aFaultExplainsNoOtherFailure() {
        assertThat(explains(DISK, Fault.Kind.BACKUP_OUTAGE, "m1", 31)).isFalse();
        assertThat(explains(BACKUP, Fault.Kind.STUTTERING_DISK, "m1", 31)).isFalse();
        String failed = BACKUP.replace("refused", "failed");
        assertThat(explains(failed, Fault.Kind.BACKUP_OUTAGE, "m1", 31)).isFalse();
    }
}
