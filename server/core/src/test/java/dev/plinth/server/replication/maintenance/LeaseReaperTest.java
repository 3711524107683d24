package dev.plinth.server.replication.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.LeaseCheckpoint;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.lease.Lessor;
import dev.plinth.mvcc.lease.LessorOptions;
import dev.plinth.pagestore.Database;
import dev.plinth.server.replication.member.Proposal;
import dev.plinth.server.state.auth.Caller;
import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestClock;
import dev.plinth.walio.io.LinuxDisk;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LeaseReaperTest {
    private static final long SECOND = 1_000_000_000L;
    private static final LessorOptions OPTIONS =
            new LessorOptions(2, 7 * SECOND, 500, 300 * SECOND, () -> true);

    private final FakeMember member = new FakeMember();
    @TempDir private Path folder;

    @Test
    void checkpointsAreSplitIntoEntriesOfAtMostAThousand() throws Exception {
        try (Backend backend =
                Backend.open(
                        Database.open(
                                new LinuxDisk(),
                                folder.resolve("db"),
                                Backend.databaseOptions()
                                        .withInitialMapBytes(1 << 20)
                                        .withPopulate(false)),
                        BackendOptions.DEFAULT)) {
            Lessor lessor = Lessor.recover(backend, OPTIONS);
            lessor.promote(member.raftTerm(), 0, 0);
            backend.beginMaintenance();
            for (long id = 1; id <= 2500; id++) {
                lessor.grant(id, 1000, 0);
            }
            backend.endMaintenance();

            new LeaseReaper(
                            member,
                            lessor,
                            () -> Caller.NOBODY,
                            false,
                            TestClock.ofNanos(() -> 300 * SECOND),
                            QuietLog.create())
                    .processDueLeases();
        }

        List<Integer> sizes = new ArrayList<>();
        List<Long> ids = new ArrayList<>();
        for (Proposal proposal : member.proposals) {
            List<LeaseCheckpoint> checkpoints =
                    InternalRaftRequest.parseFrom(proposal.entry())
                            .getLeaseCheckpoint()
                            .getCheckpointsList();
            sizes.add(checkpoints.size());
            checkpoints.forEach(checkpoint -> ids.add(checkpoint.getID()));
        }
        assertThat(sizes).containsExactly(1000, 1000, 500);
        assertThat(ids)
                .containsExactlyInAnyOrderElementsOf(
                        LongStream.rangeClosed(1, 2500).boxed().toList());
    }
}
