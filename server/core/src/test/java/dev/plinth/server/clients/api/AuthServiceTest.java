package dev.plinth.server.clients.api;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.api.etcdserverpb.AuthGrpc;
import dev.plinth.api.etcdserverpb.AuthRoleAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.call.FakeCall;
import dev.plinth.server.error.EtcdError;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

final class AuthServiceTest {
    private static final String TOO_LONG = "n".repeat(32769);

    @TempDir private Path folder;

    @Test
    void namesThatNoMemberCanStoreDoNotReachTheLog() throws Exception {
        MemoryBudget memory = MemoryBudget.unbounded();
        try (ServiceSurroundings around = new ServiceSurroundings(folder, memory, Runnable::run)) {
            AuthService auth =
                    new AuthService(
                            around.context.state(),
                            around.context.passwords(),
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
}
