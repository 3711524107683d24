package dev.plinth.text;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** Input of any length takes limited memory and time. */
class BoundedInputTest {
    @Test
    void readsUpToTheLimitAndNamesWhatIsLarger() throws IOException {
        assertThat(
                        BoundedInput.read(
                                new ByteArrayInputStream(new byte[1024]), "input", 1024, "a key"))
                .hasSize(1024);
        assertThatThrownBy(() ->
                        BoundedInput.read(
                                new ByteArrayInputStream(new byte[1025]), "input", 1024, "a key"))
                .hasMessage("input: larger than 1 KiB, the limit for a key");
        assertThatThrownBy(() -> BoundedInput.read(Path.of("/dev/zero"), 1 << 20, "a key"))
                .hasMessageStartingWith("/dev/zero: larger than 1 MiB");
    }

    @Test
    void onlyTheFirstDigitsOfALongNumberAreConverted() {
        assertThat(GoInteger.parse("9".repeat(10_000))).isEqualTo(GoInteger.parse("9".repeat(128)));
        assertThat(GoInteger.parse("9".repeat(10_000) + "a")).isNull();
        assertThat(GoInteger.parse("-" + "0".repeat(10_000) + "17", 10)).isEqualTo(-17);
        assertThat(GoDuration.parseNanos("0".repeat(100) + "1.5" + "0".repeat(10_000) + "1s"))
                .isEqualTo(1_500_000_000L);
    }
}
