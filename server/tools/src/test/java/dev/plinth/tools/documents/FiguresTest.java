package dev.plinth.tools.documents;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.walio.peers.Launcher;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * The README quotes a few measurements, each with the range of its runs. A new measurement goes
 * into docs/decide/performance.md, and this test fails until the README has it too.
 */
class FiguresTest {
    private static final Path TOP = Launcher.ofProject().resolveSibling("");
    private static final Pattern QUOTED =
            Pattern.compile("(?m)^\\| .+ \\| (\\d[^|]*) \\| (\\d[^|]*) \\|$");
    private static final Pattern FIGURE = Pattern.compile("\\d[\\d.,]* \\([\\d.,]+–[\\d.,]+\\)");

    @Test
    void theReadmeQuotesCurrentMeasurements() throws IOException {
        List<String> quoted =
                QUOTED.matcher(Files.readString(TOP.resolve("README.md")))
                        .results()
                        .flatMap(row -> Stream.of(row.group(1), row.group(2)))
                        .toList();
        assertThat(quoted).hasSizeGreaterThanOrEqualTo(10);
        assertThat(
                        FIGURE.matcher(Files.readString(TOP.resolve("docs/decide/performance.md")))
                                .results())
                .extracting(MatchResult::group)
                .containsAll(quoted);
    }
}
