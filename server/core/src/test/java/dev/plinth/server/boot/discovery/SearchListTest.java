package dev.plinth.server.boot.discovery;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SearchListTest {
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    search a b/options ndots:5     | host      | s.t.u  | s.t.u.a s.t.u.b s.t.u
                    search a b/options ndots:2     | host      | s.t.u  | s.t.u s.t.u.a s.t.u.b
                    search a. ./options edns0      | host      | s      | s.a s
                    search a b                     | host      | s.t.   | s.t.
                    search a/domain b c            | host      | s.t    | s.t s.t.b
                    domain b/;search c/search\ta   | host      | s.t    | s.t s.t.a
                    nameserver ::1//options ndots: | host.shop | s.t    | s.t s.t.shop
                    ''                             | host      | s.t    | s.t
                    """)
    void namesAreCompletedInGosOrder(String settings, String host, String name, String asked) {
        assertThat(SearchList.parse(settings.replace('/', '\n'), host).candidateNames(name))
                .containsExactly(asked.split(" "));
    }
}
