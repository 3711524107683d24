package dev.plinth.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.HexFormat;
import org.junit.jupiter.api.Test;

class GoTextTest {
    @Test
    void jsonEscapesControlsAndHtml() {
        assertThat(GoText.json("\"\\\b\f\n\r\t\u0001<&>\u2028".getBytes(UTF_8)))
                .isEqualTo("\"\\\"\\\\\\b\\f\\n\\r\\t\\u0001\\u003c\\u0026\\u003e\\u2028\"");
    }

    /** The last half of U+1F480 is the character that stands for the invalid byte 0x80. */
    @Test
    void jsonEscapesOnlyInvalidBytesAsReplacements() {
        byte[] bytes = HexFormat.of().parseHex("f09f9280" + "80" + "efbfbd" + "eda080");
        assertThat(GoText.json(bytes))
                .isEqualTo("\"\uD83D\uDC80\\ufffd\uFFFD\\ufffd\\ufffd\\ufffd\"");
    }
}
