package dev.plinth.launcher.manual;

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
 * The README quotes a few measurements, and shows a picture of some. A new measurement goes into
 * docs/decide/performance.md, and this test fails until the README has it too. With the system
 * property {@code plinth.docs.rewrite=true}, it draws the picture again.
 */
class FiguresTest {
    private static final Path TOP = Launcher.ofProject().resolveSibling("");
    private static final String PERFORMANCE = "docs/decide/performance.md";
    private static final Pattern QUOTED =
            Pattern.compile("(?m)^\\| .+ \\| (\\d[^|]*) \\| (\\d[^|]*) \\|$");
    private static final Pattern FIGURE = Pattern.compile("\\d[\\d.,]* \\([\\d.,]+–[\\d.,]+\\)");

    /** A number with decimals that is not a version. */
    private static final Pattern DECIMAL = Pattern.compile("(?<![\\w.])\\d+\\.\\d+(?!\\.?\\d)");

    private static String read(String page) throws IOException {
        return Files.readString(TOP.resolve(page));
    }

    @Test
    void theReadmeQuotesCurrentMeasurements() throws IOException {
        List<String> quoted =
                QUOTED.matcher(read("README.md"))
                        .results()
                        .flatMap(row -> Stream.of(row.group(1), row.group(2)))
                        .toList();
        assertThat(quoted).hasSizeGreaterThanOrEqualTo(10);
        assertThat(FIGURE.matcher(read(PERFORMANCE)).results())
                .extracting(MatchResult::group)
                .containsAll(quoted);
    }

    @Test
    void theReasonsToSwitchQuoteCurrentMeasurements() throws IOException {
        String readme = read("README.md");
        List<String> quoted = decimals(readme.substring(0, readme.indexOf("\n## ")));
        assertThat(quoted).isNotEmpty().isSubsetOf(decimals(read(PERFORMANCE)));
    }

    private static List<String> decimals(String text) {
        return DECIMAL.matcher(text).results().map(MatchResult::group).toList();
    }

    @Test
    void thePictureShowsCurrentMeasurements() throws IOException {
        Path file = TOP.resolve("docs/pictures/beside-etcd.svg");
        String drawn = ComparisonPicture.of(new Measurements(read(PERFORMANCE)));
        if (Boolean.getBoolean("plinth.docs.rewrite")) {
            Files.writeString(file, drawn);
        }
        assertThat(Files.readString(file))
                .as(
                        "draw the picture with -Dplinth.docs.rewrite=true, and check the README's"
                                + " description of it")
                .isEqualTo(drawn);
    }

    @Test
    void anotherFigureGivesAnotherPicture() throws IOException {
        String page = read(PERFORMANCE);
        String changed = page.replace("| put at a follower | ", "| put at a follower | 1");
        assertThat(ComparisonPicture.of(new Measurements(changed)))
                .isNotEqualTo(ComparisonPicture.of(new Measurements(page)));
    }
}
