package dev.plinth.server.state.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import com.google.protobuf.ByteString;
import com.sun.management.ThreadMXBean;
import dev.plinth.api.authpb.Permission;
import dev.plinth.api.authpb.Role;
import dev.plinth.api.authpb.User;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.peers.Growth;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** A change of users or roles reuses the rest of the state, and nothing outdated stays in it. */
final class AuthGrowthTest {
    private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();

    private static Role roleWith(int permissions) {
        Role.Builder role = Role.newBuilder();
        for (int i = 0; i < permissions; i++) {
            role.addKeyPermission(Permission.newBuilder().setKey(ByteString.copyFromUtf8("k" + i)));
        }
        return role.build();
    }

    private static User userWith(String... roles) {
        return User.newBuilder().addAllRoles(List.of(roles)).build();
    }

    private static void read(AuthState state, String user, String key) throws RefusedException {
        state.checkKeys(new Caller(user, 1), ByteString.copyFromUtf8(key), ByteString.EMPTY, false);
    }

    @Test
    void changesOfUsersAndRolesAreLinear() throws Exception {
        Growth.assertLinear(
                300,
                size -> {
                    long before = THREADS.getCurrentThreadAllocatedBytes();
                    AuthState state = new AuthState(true, 1).withRole("shared", roleWith(5));
                    for (int i = 0; i < size; i++) {
                        state = state.withRole("own" + i, roleWith(1));
                        state = state.withUser("user" + i, userWith("own" + i, "shared"));
                        state = state.withRole("shared", roleWith(5 + i % 2));
                        read(state, "user" + i, "k4");
                    }
                    for (int i = 0; i < size; i++) {
                        state = state.withUser("user" + i, null).withRole("own" + i, null);
                    }
                    assertThat(state.withRole("shared", null).heapBytes).isZero();
                    return THREADS.getCurrentThreadAllocatedBytes() - before;
                });
    }

    @Test
    void eachStateChecksWithItsOwnUsersAndRoles() throws RefusedException {
        AuthState granted =
                new AuthState(true, 1).withRole("r", roleWith(2)).withUser("ann", userWith("r"));
        for (AuthState revoked :
                List.of(
                        granted.withUser("ann", userWith()),
                        granted.withUser("ann", null),
                        granted.withRole("r", roleWith(1)),
                        granted.withRole("r", null),
                        granted.withUser("ann", userWith("root")).withUser("ann", userWith()))) {
            read(granted, "ann", "k1");
            assertThatExceptionOfType(RefusedException.class)
                    .isThrownBy(() -> read(revoked, "ann", "k1"));
            read(granted, "ann", "k1");
        }
    }

    @Test
    void randomChangesLeaveTheSameContentAndSizeAsALoad() {
        Random random = new Random(1);
        AuthState state = new AuthState(true, 1);
        Map<String, User> users = new TreeMap<>();
        for (int i = 0; i < 3000; i++) {
            String name = "u" + random.nextInt(200);
            User user =
                    random.nextInt(3) == 0
                            ? null
                            : userWith("a" + random.nextInt(3), "b" + random.nextInt(3));
            users.compute(name, (_, _) -> user);
            state = state.withUser(name, user);
            state =
                    state.withRole(
                            "a" + random.nextInt(3),
                            random.nextBoolean() ? null : roleWith(random.nextInt(4)));
        }
        assertThat(List.copyOf(state.users.entrySet())).isEqualTo(List.copyOf(users.entrySet()));
        assertThat(state.users).hasSameSizeAs(users);
        assertThat(state.holdersOf("b1").keySet())
                .containsExactlyElementsOf(
                        users.entrySet().stream()
                                .filter(user -> user.getValue().getRolesList().contains("b1"))
                                .map(Map.Entry::getKey)
                                .toList());
        AuthSize loaded = new AuthSize();
        state.roles.forEach(
                (name, role) -> loaded.addRole(AuthNames.encode(name), role.toByteArray()));
        users.values().forEach(user -> loaded.addUser(user.toByteArray()));
        assertThat(state.heapBytes).isEqualTo(loaded.bytes());
    }
}
