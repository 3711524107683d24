package dev.plinth.server.observability;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.Random;
import org.junit.jupiter.api.Test;

class SafeTextTest {
    @Test
    void printableTextStays() {
        assertThat(SafeText.of("/shop/größe <b> 日本")).isEqualTo("/shop/größe <b> 日本");
    }

    @Test
    void whatATerminalWouldObeyIsEscaped() {
        String reversing = Character.toString(0x202E);
        String csi = Character.toString(0x9B);
        assertThat(SafeText.of("a\033[2J\n\177" + csi + reversing + "\\x"))
                .isEqualTo("a\\x1b[2J\\x0a\\x7f\\xc2\\x9b\\xe2\\x80\\xae\\\\x");
    }

    @Test
    void whatWouldLookLikeAnotherNameIsEscaped() {
        assertThat(SafeText.of("a" + Character.toString(0x3164))).isEqualTo("a\\xe3\\x85\\xa4");
        assertThat(SafeText.of("a" + Character.toString(0xFE0F))).isEqualTo("a\\xef\\xb8\\x8f");
        assertThat(SafeText.of("e" + Character.toString(0x301))).isEqualTo("e\\xcc\\x81");
        assertThat(SafeText.of("a" + (char) 0xDCFF)).isEqualTo("a\\xff");
    }

    @Test
    void invalidBytesAreEscapedOneByOne() {
        assertThat(SafeText.of(new byte[] {'a', (byte) 0xFF, 'b', (byte) 0xE2, (byte) 0x80}))
                .isEqualTo("a\\xffb\\xe2\\x80");
    }

    @Test
    void everyKeyComesBackFromItsText() {
        Random random = new Random(1);
        byte[] alphabet = {'\\', 'x', '4', '1', 0, (byte) 0xC3, (byte) 0xA4, (byte) 0xED, '/'};
        for (int round = 0; round < 2000; round++) {
            byte[] key = new byte[random.nextInt(8)];
            for (int i = 0; i < key.length; i++) {
                key[i] = alphabet[random.nextInt(alphabet.length)];
            }
            assertThat(SafeText.unescape(SafeText.of(key))).isEqualTo(key);
        }
    }

    @Test
    void aBackslashThatBeginsNoEscapeStays() {
        assertThat(SafeText.unescape("a\\b\\x4\\")).isEqualTo("a\\b\\x4\\".getBytes(UTF_8));
    }
}
