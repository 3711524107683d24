package dev.plinth.interleavings;

import static dev.plinth.interleavings.Schedules.explore;
import static dev.plinth.interleavings.Schedules.together;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.boot.WholeMember.Loop;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** Tests that no work is lost or left waiting when several threads compete for raft's turn. */
class InlineTurnsTest {
    @Test
    void socketLogWriterAndApplyLoopBringWorkAtOnce() {
        explore(() -> {
            try (Members members = new Members(2)) {
                members.elect(0);
                long before = members.member(0).store().currentRevision();
                // Too large for a socket's thread, so it waits for the apply loop.
                members.put(0, "committed", "v".repeat(40_000));
                members.settleBut(0, Set.of(Loop.APPLY));
                members.put(0, "appended", "v");
                members.turns(0, Loop.SOCKET);

                together(
                        () -> {
                            members.put(0, "new", "v");
                            members.turns(0, Loop.SOCKET);
                        },
                        () -> members.turns(0, Loop.WAL),
                        () -> members.turns(0, Loop.APPLY),
                        () -> members.turns(0, Loop.RAFT));

                // The clocks stand still, so no tick makes up for a lost wake-up.
                members.settleWoken();
                assertThat(members.member(0).store().currentRevision()).isEqualTo(before + 3);
            }
        });
    }
}
