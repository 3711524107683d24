package dev.plinth.server.state.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.plinth.api.authpb.User;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.RefusedException;
import org.junit.jupiter.api.Test;

/**
 * Tests callers with tokens from an external issuer. The issuer can put any auth revision into a
 * token. Like etcd, we compare it with the current one only for requests on keys.
 */
final class AuthStateTest {
    private static final ByteString KEY = ByteString.copyFromUtf8("k");

    private static AuthState atRevision(long revision) {
        return new AuthState(true, revision)
                .withUser("root", User.newBuilder().addRoles("root").build())
                .withUser("ann", User.getDefaultInstance());
    }

    private static void assertRefused(RefusedException refused, EtcdError error) {
        assertThat(refused.error()).isEqualTo(error);
    }

    @Test
    void administratorsMayHaveATokenOfAnyRevision() {
        AuthState state = atRevision(5);
        assertThatCode(() -> state.checkAdmin(new Caller("root", 0))).doesNotThrowAnyException();
        assertThatThrownBy(() -> state.checkAdmin(new Caller("ann", 0)))
                .isInstanceOfSatisfying(
                        RefusedException.class, e -> assertRefused(e, EtcdError.PERMISSION_DENIED));
        assertThatThrownBy(() -> state.checkAdmin(Caller.NOBODY))
                .isInstanceOfSatisfying(
                        RefusedException.class, e -> assertRefused(e, EtcdError.USER_NAME_EMPTY));
    }

    @Test
    void revisionsAreUnsigned() {
        AuthState state = atRevision(5);
        assertThatCode(() -> state.checkKeys(new Caller("root", -1), KEY, ByteString.EMPTY, true))
                .doesNotThrowAnyException();
        assertThatThrownBy(
                        () -> state.checkKeys(new Caller("root", 4), KEY, ByteString.EMPTY, true))
                .isInstanceOfSatisfying(
                        RefusedException.class, e -> assertRefused(e, EtcdError.AUTH_REVISION_OLD));
    }
}
