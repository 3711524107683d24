package dev.plinth.server.clients.status;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.clients.call.OtherStores;
import dev.plinth.server.replication.member.DiskStatus;
import dev.plinth.server.testing.CapturedLog;
import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.TestClock;
import dev.plinth.server.timeline.SlowSyncs;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class DiskStallReporterTest {
    private static final long SECOND = 1_000_000_000L;
    private static final DiskStatus WORKING = DiskStatus.working(100);
    private static final DiskStatus HIDDEN = new DiskStatus(SECOND, 0, 10, 100, true, false, false);
    private static final DiskStatus BLOCKED =
            new DiskStatus(SECOND, 0, 95, 100, false, true, false);

    private final FakeMember member = new FakeMember();
    private final OtherStores otherStores = new OtherStores();
    private final SlowSyncs slowSyncs = new SlowSyncs();
    private final CapturedLog log = new CapturedLog();
    private long now;
    private final DiskStallReporter reporter =
            new DiskStallReporter(
                    member,
                    otherStores,
                    slowSyncs,
                    new DiskStallReporter.Location("/wal", "sdb"),
                    TestClock.ofNanos(() -> now),
                    log.log());

    private void pass(int seconds, DiskStatus disk) {
        member.disk = disk;
        for (long end = now + seconds * SECOND;
                now < end;
                now += DiskStallReporter.INTERVAL_NANOS) {
            reporter.logChanges();
        }
    }

    private List<String> lines() {
        return log.text().lines().toList();
    }

    @Test
    void eachPhaseOfAStallHasOneLineThatNamesTheDisk() {
        pass(5, WORKING);
        pass(5, HIDDEN);
        pass(5, BLOCKED);
        slowSyncs.record(now - 10 * SECOND, now);
        pass(60, WORKING);
        assertThat(lines())
                .allSatisfy(line -> assertThat(line).contains("\"/wal\"", "\"sdb\""))
                .satisfiesExactly(
                        line -> assertThat(line).contains("\"the disk stalls\"", "no spare member"),
                        line -> assertThat(line).contains("this member sends calls away"),
                        line -> assertThat(line).contains("the disk has caught up"));
    }

    @Test
    void diskThatKeepsStallingIsLoggedTwiceAMinute() {
        for (int i = 0; i < 30; i++) {
            pass(1, BLOCKED);
            pass(1, WORKING);
        }
        assertThat(lines()).hasSize(4);
    }

    @Test
    void allKeyspacesShareOneLine() {
        otherStores.setLogs(
                new OtherStores.Logs() {
                    @Override
                    public @Nullable String stallReason() {
                        return null;
                    }

                    @Override
                    public List<DiskStatus> stalled() {
                        return Collections.nCopies(500, HIDDEN);
                    }
                });
        pass(20, WORKING);
        assertThat(lines()).singleElement().asString().contains("\"stalled-stores\":500");
    }

    @Test
    void stutterIsLoggedOnce() {
        for (int i = 0; i < 300; i++) {
            pass(1, WORKING);
            slowSyncs.record(now - SECOND / 3, now);
        }
        assertThat(lines()).singleElement().asString().contains("the disk stutters");
    }
}
