package dev.plinth.server.state.auth;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.testing.TestClock;
import org.junit.jupiter.api.Test;

final class RecentLoginsTest {
    private long nanos;
    private int checks;
    private final RecentLogins logins = new RecentLogins(TestClock.ofNanos(() -> nanos));

    /** Here, the hash of a password is the password itself. */
    private boolean logIn(String password, String stored) {
        return logins.matches(
                password,
                stored.getBytes(US_ASCII),
                (given, hash) -> {
                    checks++;
                    return given.equals(new String(hash, US_ASCII));
                });
    }

    @Test
    void equalLoginsShareACheckUntilItIsTooOld() {
        assertThat(logIn("a", "a")).isTrue();
        nanos = RecentLogins.LIFETIME_NANOS - 1;
        assertThat(logIn("b", "b")).isTrue();
        assertThat(logIn("a", "a")).isTrue();
        assertThat(checks).isEqualTo(2);

        nanos++;
        assertThat(logIn("b", "b")).isTrue();
        assertThat(logIn("a", "a")).isTrue();
        assertThat(checks).isEqualTo(3);
    }

    @Test
    void aWrongOrFormerPasswordIsCheckedEachTime() {
        assertThat(logIn("ab", "ab")).isTrue();
        assertThat(logIn("wrong", "ab")).isFalse();
        assertThat(logIn("wrong", "ab")).isFalse();
        assertThat(logIn("ab", "changed")).isFalse();
        assertThat(logIn("b", "aba")).isFalse();
        assertThat(checks).isEqualTo(5);
    }
}
