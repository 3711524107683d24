package dev.plinth.server.clients.api.shared;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.QuietLog;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class LeaderMonitorTest {
    @Test
    void checksDuringAnOrdinaryElectionDoNotCount() {
        FakeMember member = new FakeMember();
        member.leader = 0;
        member.isElecting = true;
        LeaderMonitor watch = new LeaderMonitor(member, QuietLog.create());
        List<String> ended = new ArrayList<>();
        var _ = watch.register(() -> ended.add("stream"));
        watch.check();
        member.isElecting = false;
        watch.check();
        watch.check();
        assertThat(ended).isEmpty();
        watch.check();
        assertThat(ended).containsExactly("stream");
    }

    /** Otherwise, the other streams would wait for a leader for ever. */
    @Test
    void streamThatCannotBeEndedDoesNotAffectTheOthers() {
        FakeMember member = new FakeMember();
        member.leader = 0;
        LeaderMonitor watch = new LeaderMonitor(member, QuietLog.create());
        List<String> ended = new ArrayList<>();
        var _ =
                watch.register(() -> {
                    ended.add("broken");
                    throw new IllegalStateException("call already closed");
                });
        var _ = watch.register(() -> ended.add("sound"));
        for (int check = 0; check < 3; check++) {
            watch.check();
        }
        assertThat(ended).containsExactlyInAnyOrder("broken", "sound");
    }
}
