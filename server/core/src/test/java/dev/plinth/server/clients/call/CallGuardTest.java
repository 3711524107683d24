package dev.plinth.server.clients.call;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.error.EtcdError;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.testing.FakeMember;
import java.util.List;
import org.junit.jupiter.api.Test;

final class CallGuardTest {
    @Test
    void callThatRequiresALeaderIsRefusedOnlyWhenOneIsOverdue() {
        FakeMember member = new FakeMember();
        member.leader = 0;
        CallGuard guard = new CallGuard(member, false);
        Headers headers = Headers.of(List.of("hasleader", "true"));

        member.isElecting = true;
        assertThatCode(() -> guard.check(false, headers)).doesNotThrowAnyException();
        member.isElecting = false;
        assertThatThrownBy(() -> guard.check(false, headers))
                .hasMessage(EtcdError.NO_LEADER.name());
    }

    @Test
    void onlyAReplicaServesAllCallsAsALearner() {
        FakeMember member = new FakeMember();
        member.learner = true;
        assertThatThrownBy(() -> new CallGuard(member, false).check(false, Headers.NONE))
                .hasMessage(EtcdError.NOT_SUPPORTED_FOR_LEARNER.name());
        assertThatCode(() -> new CallGuard(member, true).check(false, Headers.NONE))
                .doesNotThrowAnyException();
    }
}
