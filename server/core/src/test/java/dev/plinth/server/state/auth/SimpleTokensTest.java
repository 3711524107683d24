package dev.plinth.server.state.auth;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.testing.TestClock;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class SimpleTokensTest {
    private final SimpleTokens tokens = new SimpleTokens(1, TestClock.STOPPED, new Random(1));

    /** A member that has only applied the entry before the login does not know the token yet. */
    @Test
    void tokenIsKnownFromTheLoginsEntryOn() {
        long login = 8;
        assertThat(tokens.requiredIndex(tokens.assign("letters", "alice", login - 1)))
                .isEqualTo(login);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "letters",
                "a.b",
                "a.1.2",
                "a.9223372036854775807",
                "a.18446744073709551615"
            })
    void otherTextsAreNoTokens(String text) {
        assertThat(tokens.requiredIndex(text)).isNegative();
    }
}
