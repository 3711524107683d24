package dev.plinth.tools.text;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class WordsTest {
    @Test
    void quotesKeepSpacesInAWord() {
        assertThat(Words.split("put \"a b\" 'c d' e")).containsExactly("put", "a b", "c d", "e");
    }

    @Test
    void resolvesGoEscapes() {
        assertThat(Words.split("\"\\x41\\102\\u00e9\\n\\\"\\\\\""))
                .containsExactly("AB\u00e9\n\"\\");
    }

    @Test
    void keepsMalformedQuotesUnchanged() {
        assertThat(Words.split("a\"b \"open")).containsExactly("a\"b", "\"open");
        assertThat(Words.split("\"\\q\"")).containsExactly("\"\\q\"");
        assertThat(Words.split("  ")).isEmpty();
    }

    @Test
    void returnsAQuotedStringAndTheRest() {
        assertThat(Words.readQuoted(" \"a\\tb\") > 1"))
                .isEqualTo(new Words.Quoted("a\tb", ") > 1"));
        assertThat(Words.readQuoted("`raw\\`x")).isEqualTo(new Words.Quoted("raw\\", "x"));
        assertThat(Words.readQuoted("plain")).isNull();
    }
}
