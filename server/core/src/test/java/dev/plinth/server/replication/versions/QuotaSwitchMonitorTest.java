package dev.plinth.server.replication.versions;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.mvcc.quota.NamespaceQuotas;
import dev.plinth.server.replication.member.PeerPrograms;
import dev.plinth.server.replication.member.PeerPrograms.Program;
import dev.plinth.server.replication.member.Proposal;
import dev.plinth.server.state.apply.ClusterRow;
import dev.plinth.server.state.apply.QuotaSwitch;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.ResponseBody;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.DirectoryFence;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.walio.io.MemoryDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Member 1 runs the monitor, beside the members 2 and 3. */
class QuotaSwitchMonitorTest {
    private final FakeMember member = new FakeMember();
    private final QuotaSwitch quotaSwitch = new QuotaSwitch();
    private final PeerPrograms programs = new PeerPrograms();
    private final Set<Long> connected = new HashSet<>(Set.of(2L, 3L));
    private final List<LongConsumer> drops = new ArrayList<>();
    private final AtomicLong snapshotIndex = new AtomicLong();
    private final MemoryDisk disk = new MemoryDisk();
    private final MarkFile mark =
            MarkFile.blockingOlderPrograms(
                    disk, new DataDir(disk, Path.of("/"), /* walDir= */ null, QuietLog.create()));
    private final RefusedEntryGuard guard =
            new RefusedEntryGuard(
                    quotaSwitch,
                    programs,
                    drops::add,
                    snapshotIndex::get,
                    new DirectoryFence(mark, Runnable::run, QuietLog.create()),
                    QuietLog.create());
    private final QuotaSwitchMonitor monitor =
            new QuotaSwitchMonitor(
                    member,
                    quotaSwitch,
                    new NamespaceQuotas(),
                    programs,
                    connected::contains,
                    guard,
                    QuietLog.create());

    @BeforeEach
    void begin() {
        member.members =
                List.of(
                        FakeMember.member(1, false),
                        FakeMember.member(2, false),
                        FakeMember.member(3, true));
        programs.record(2, Program.PLINTH);
    }

    /** Applies the proposed rows, and returns them. */
    private List<ClusterRow> commit() {
        List<ClusterRow> rows = new ArrayList<>();
        for (Proposal proposal : member.proposals) {
            boolean isOn =
                    Arrays.equals(proposal.entry(), QuotaSwitch.ON.entry(proposal.requestId()));
            rows.add(isOn ? QuotaSwitch.ON : QuotaSwitch.OFF);
            quotaSwitch.apply(rows.getLast());
            boolean _ = quotaSwitch.noteQuotas(/* exist= */ true, 20);
            proposal.applied(new ApplyResult.Done(1, ResponseBody.EMPTY));
        }
        member.proposals.clear();
        return rows;
    }

    private List<ClusterRow> check() {
        monitor.check();
        return commit();
    }

    @Test
    void clusterWithoutEtcdGetsNoRow() {
        monitor.markCaughtUp();
        assertThat(check()).isEmpty();
        programs.record(3, Program.OLDER_PLINTH);
        assertThat(check()).isEmpty();
        assertThat(quotaSwitch.isOff()).isFalse();
    }

    @Test
    void quotasAreOffFromTheFirstContactWithEtcdUntilAllRunPlinth() {
        monitor.markCaughtUp();
        quotaSwitch.apply(QuotaSwitch.ON);
        programs.record(3, Program.ETCD);
        assertThat(quotaSwitch.isOff()).as("only through the log").isFalse();
        assertThat(commit()).containsExactly(QuotaSwitch.OFF);
        connected.remove(3L);
        assertThat(check()).isEmpty();
        assertThat(quotaSwitch.proposesExcess()).isTrue();

        programs.record(3, Program.PLINTH);
        assertThat(check()).as("while it is down").isEmpty();
        connected.add(3L);
        assertThat(check()).containsExactly(QuotaSwitch.ON);
    }

    @Test
    void etcdGetsNoEntriesUntilTheQuotasAreOffAndTheLogIsDropped() {
        quotaSwitch.apply(QuotaSwitch.ON);
        boolean _ = quotaSwitch.noteQuotas(/* exist= */ true, 10);
        programs.record(3, Program.ETCD);
        assertThat(programs.withholdsEntriesFrom(3)).isTrue();
        assertThat(programs.withholdsEntriesFrom(2)).isFalse();
        assertThat(check()).containsExactly(QuotaSwitch.OFF);
        assertThat(drops).isEmpty();

        monitor.check();
        assertThat(programs.withholdsEntriesFrom(3)).isTrue();
        drops.removeFirst().accept(20);
        programs.record(3, Program.ETCD);
        monitor.check();
        assertThat(programs.withholdsEntriesFrom(3)).isFalse();
        assertThat(drops).isEmpty();
    }

    @Test
    void etcdGetsEntriesAtOnceWithoutQuotas_andNeverWhileTheyAreOn() {
        quotaSwitch.apply(QuotaSwitch.ON);
        programs.record(3, Program.ETCD);
        assertThat(programs.withholdsEntriesFrom(3)).isFalse();

        boolean _ = quotaSwitch.noteQuotas(/* exist= */ true, 10);
        for (int i = 0; i < 100; i++) {
            programs.record(3, Program.ETCD);
            monitor.check();
            assertThat(programs.withholdsEntriesFrom(3)).isTrue();
        }
        assertThat(drops).isEmpty();
    }

    @Test
    void etcdNeedsNoRowOnceTheQuotasAreDeleted() {
        quotaSwitch.apply(QuotaSwitch.ON);
        boolean _ = quotaSwitch.noteQuotas(/* exist= */ true, 10);
        boolean _ = quotaSwitch.noteQuotas(/* exist= */ false, 20);
        programs.record(3, Program.ETCD);
        assertThat(programs.withholdsEntriesFrom(3)).isTrue();

        monitor.check();
        drops.removeFirst().accept(19);
        assertThat(programs.withholdsEntriesFrom(3)).isTrue();
        monitor.check();
        drops.removeFirst().accept(20);
        assertThat(programs.withholdsEntriesFrom(3)).isFalse();
    }

    @Test
    void directoryIsMarkedFromTheFirstQuotaUntilASnapshotFollowsTheLast() throws IOException {
        guard.begin(/* hasQuotas= */ false, 5);
        assertThat(mark.isSet()).isFalse();
        boolean _ = quotaSwitch.noteQuotas(/* exist= */ true, 10);
        assertThat(mark.text()).contains("prefix quotas");

        assertThat(quotaSwitch.noteQuotas(/* exist= */ false, 20)).isTrue();
        snapshotIndex.set(19);
        monitor.check();
        assertThat(mark.isSet()).isTrue();
        snapshotIndex.set(20);
        monitor.check();
        assertThat(mark.isSet()).isFalse();
    }

    @Test
    void markOfAnEarlierProcessStaysUntilTheMemberHasCaughtUpAndTakenASnapshot()
            throws IOException {
        new DirectoryFence(mark, Runnable::run, QuietLog.create())
                .keepWhile(DirectoryFence.Reason.PREFIX_QUOTAS, () -> true);
        guard.begin(/* hasQuotas= */ false, 20);
        monitor.check();
        assertThat(drops).isEmpty();

        monitor.markCaughtUp();
        monitor.check();
        drops.removeFirst().accept(20);
        assertThat(mark.isSet()).isTrue();
        snapshotIndex.set(21);
        monitor.check();
        assertThat(mark.isSet()).isFalse();
    }

    @Test
    void removalOfTheLastEtcdSwitchesTheQuotasOnButNotInAReplayedLog() {
        programs.record(3, Program.ETCD);
        assertThat(commit()).containsExactly(QuotaSwitch.OFF);
        member.members = member.members.subList(0, 2);
        assertThat(check()).isEmpty();
        monitor.markCaughtUp();
        assertThat(check()).containsExactly(QuotaSwitch.ON);
    }

    @Test
    void presumptionIsSettledThroughTheLogAlthoughAMemberIsUnknown() {
        monitor.markCaughtUp();
        quotaSwitch.presumeOffIfUnset();
        assertThat(check()).containsExactly(QuotaSwitch.OFF);
        assertThat(check()).isEmpty();
        assertThat(quotaSwitch.proposesExcess()).isFalse();
    }

    @Test
    void noExcessIsProposedBesideAReleaseThatIgnoresTheSwitch() {
        programs.record(2, Program.OLDER_PLINTH);
        programs.record(3, Program.ETCD);
        assertThat(check()).containsExactly(QuotaSwitch.OFF);
        assertThat(quotaSwitch.proposesExcess()).isFalse();
    }
}
