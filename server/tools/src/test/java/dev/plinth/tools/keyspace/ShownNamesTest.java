package dev.plinth.tools.keyspace;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.tools.diagnostics.ResultFormat;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Different names never look the same in a table. */
class ShownNamesTest {
    @Test
    void differentNamesGiveDifferentCells() {
        Stream<String> single =
                Stream.of(
                                "admin",
                                "\\x61dmin",
                                "admin ",
                                " admin",
                                "admin\\x20",
                                "ad\u200Bmin",
                                "a,b",
                                "-",
                                "?",
                                "\uDCFF",
                                "\uDCFE")
                        .map(name -> Overview.joined(List.of(name)));
        Stream<String> lists =
                Stream.of(Overview.joined(List.of()), Overview.joined(List.of("a", "b")));
        assertThat(Stream.concat(single, lists).map(String::strip))
                .doesNotHaveDuplicates()
                .allMatch(cell -> cell.matches("[ -~]+"));
    }

    @Test
    void whatAMemberHasEscapedIsNotEscapedAgain() {
        String escaped = ResultFormat.escape("\\x61\n");
        assertThat(ResultFormat.keepEscaped(escaped + "\t")).isEqualTo("\\\\x61\\x0a\\x09");
    }
}
