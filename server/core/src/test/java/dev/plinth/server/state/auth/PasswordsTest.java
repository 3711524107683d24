package dev.plinth.server.state.auth;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import java.security.SecureRandom;
import java.util.Base64;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

final class PasswordsTest {
    private final Passwords passwords = new Passwords(4, new SecureRandom(), Runnable::run);

    @Test
    void passwordMatchesItsOwnHashOnly() throws Exception {
        byte[] hash = Base64.getDecoder().decode(passwords.hash("secret"));
        assertThat(passwords.matches("secret", hash)).isTrue();
        assertThat(passwords.matches("other", hash)).isFalse();
    }

    /** A script that changes a password and forgets to set it stores an empty hash. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "secret",
                "$2a$03$abcdefghijklmnopqrstuuabcdefghijklmnopqrstuvwxyzabcde",
                "$2a$99$abcdefghijklmnopqrstuuabcdefghijklmnopqrstuvwxyzabcde"
            })
    void nothingMatchesAnInvalidHash(String hash) {
        assertThat(passwords.matches("secret", hash.getBytes(US_ASCII))).isFalse();
    }

    @Test
    @Timeout(value = 30, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void keyspaceDoesNotCheckAHashThatWouldTakeDays() throws Exception {
        Passwords shared = Passwords.onSharedThreads(4, new SecureRandom(), Runnable::run);
        String hash = new String(Base64.getDecoder().decode(shared.hash("secret")), US_ASCII);
        assertThat(shared.matches("secret", hash.getBytes(US_ASCII))).isTrue();
        assertThat(shared.matches("secret", hash.replace("$04$", "$31$").getBytes(US_ASCII)))
                .isFalse();
    }

    @ParameterizedTest
    @CsvSource({"3, $2a$10$", "4, $2a$04$", "32, $2a$10$"})
    void costOutsideOfTheRangeIsReplaced(int cost, String prefix) throws Exception {
        String hash = new Passwords(cost, new SecureRandom(), Runnable::run).hash("secret");
        assertThat(new String(Base64.getDecoder().decode(hash), US_ASCII)).startsWith(prefix);
    }
}
