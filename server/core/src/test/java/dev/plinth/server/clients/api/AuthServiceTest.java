package dev.plinth.server.clients.api;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.StringValue;
import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthRoleAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.server.clients.api.shared.Proposer;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.ApplyResult;
import dev.plinth.server.state.result.ResponseBody;
import io.grpc.MethodDescriptor;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class AuthServiceTest {
    private static final String TOO_LONG = "n".repeat(32769);
    private static final int BUDGET_BYTES = 1 << 20;
    private static final int RESPONSE_BYTES = 200_000;

    @TempDir private Path folder;

    @Test
    void namesThatNoMemberCanStoreDoNotReachTheLog() throws Exception {
        MemoryBudget memory = MemoryBudget.unbounded();
        try (ServiceSurroundings around = new ServiceSurroundings(folder, memory, Runnable::run)) {
            AuthService auth =
                    new AuthService(
                            around.context.state(),
                            around.context.passwords(),
                            around.context.measurements().clock(),
                            new Proposer(around.member, 1 << 20, memory),
                            around.callers);
            FakeCall user = new FakeCall(AuthGrpc.getUserAddMethod());
            auth.addUser(
                    AuthUserAddRequest.newBuilder().setName(TOO_LONG).setPassword("p").build(),
                    user.unary());
            FakeCall role = new FakeCall(AuthGrpc.getRoleAddMethod());
            auth.addRole(AuthRoleAddRequest.newBuilder().setName(TOO_LONG).build(), role.unary());

            String expected = EtcdError.NAME_TOO_LONG.text();
            assertThat(user.end().getDescription()).isEqualTo(expected);
            assertThat(role.end().getDescription()).isEqualTo(expected);
            assertThat(around.member.proposals).isEmpty();
        }
    }

    @Test
    void unreadResponsesStayWithinTheBudgetAndTheOthersFollow() {
        ResponseBody large = ResponseBody.of(StringValue.of("x".repeat(RESPONSE_BYTES)));
        MemoryBudget memory = new MemoryBudget(BUDGET_BYTES);
        try (ServiceSurroundings around = new ServiceSurroundings(folder, memory, Runnable::run)) {
            List<FakeCall> calls = new ArrayList<>();
            for (int i = 0; i < 5; i++) {
                for (MethodDescriptor<?, ?> method :
                        List.of(
                                AuthGrpc.getRoleGetMethod(),
                                AuthGrpc.getUserGetMethod(),
                                AuthGrpc.getRoleListMethod(),
                                AuthGrpc.getUserListMethod())) {
                    calls.add(around.start(new FakeCall(method), new byte[0]));
                }
            }
            while (!calls.isEmpty()) {
                while (!around.member.proposals.isEmpty()) {
                    around.member.proposals.removeFirst().applied(new ApplyResult.Done(1, large));
                }
                List<FakeCall> unread = calls.stream().filter(FakeCall::hasEnded).toList();
                assertThat(unread.size()).isBetween(1, BUDGET_BYTES / RESPONSE_BYTES);
                for (FakeCall call : unread) {
                    assertThat(call.end().isOk()).isTrue();
                    call.listener.onEnded();
                }
                calls.removeAll(unread);
            }
            assertThat(memory.chargedBytes(MemoryBudget.Use.READS)).isZero();
        }
    }
}
