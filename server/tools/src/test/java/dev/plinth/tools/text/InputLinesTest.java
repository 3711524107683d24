package dev.plinth.tools.text;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import org.junit.jupiter.api.Test;

class InputLinesTest {
    @Test
    void aLineWithoutAnEndIsRefused() throws IOException {
        String longest = "x".repeat(1024);
        InputLines lines =
                new InputLines(
                        new ByteArrayInputStream((longest + "\nx" + longest).getBytes(UTF_8)),
                        1024);
        assertThat(lines.next()).isEqualTo(longest);
        assertThatThrownBy(lines::next).hasMessage("line 2 of the input is longer than 1 KiB");
    }

    @Test
    void onlyBufferedLinesReadAhead() throws IOException {
        ByteArrayInputStream in = new ByteArrayInputStream("a\nb\nc".getBytes(UTF_8));
        assertThat(new InputLines(in).next()).isEqualTo("a");
        assertThat(in.available()).isEqualTo(3);
        InputLines lines = InputLines.buffered(in);
        assertThat(lines.next()).isEqualTo("b");
        assertThat(in.available()).isZero();
        assertThat(lines.rest()).hasContent("c");
    }
}
