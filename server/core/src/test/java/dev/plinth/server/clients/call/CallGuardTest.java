package dev.plinth.server.clients.call;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.testing.CapturedLog;
import dev.plinth.server.testing.FakeMember;
import io.grpc.Status;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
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

    @Test
    void callThatMeetsStoppedThreadsIsNoInternalError() {
        CapturedLog log = new CapturedLog();
        FakeCall call =
                new FakeCall(
                        KVGrpc.getRangeMethod(),
                        Headers.NONE,
                        Client.local(new Origin("", 0, ""), null));
        Status status =
                CallGuard.statusOfFailure(call, new RejectedExecutionException(), log.log());
        assertThat(status.getCode()).isEqualTo(Status.Code.UNAVAILABLE);
        assertThat(log.text()).isEmpty();
    }
}
