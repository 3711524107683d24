package dev.plinth.tools.diagnostics;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.diagnostics.TrafficReport;
import dev.plinth.server.diagnostics.TrafficRow;
import java.util.List;
import org.junit.jupiter.api.Test;

class TopTest {
    private static final long MILLI = 1_000_000;

    private static List<String> lines(long waitedNanos) {
        TrafficRow hog = new TrafficRow("hog", 4, 0, 0, 0, 400 * MILLI, 7, waitedNanos);
        TrafficRow polite = new TrafficRow("polite", 1, 0, 0, 0, 2 * MILLI, 0);
        TrafficReport report =
                new TrafficReport(
                        List.of("m1"),
                        1,
                        false,
                        hog.plus(polite),
                        List.of(hog, polite),
                        List.of(),
                        List.of());
        return Top.formatReport(report, ResultFormat.SIMPLE)
                .lines()
                .map(line -> line.replaceAll(" {2,}", "|"))
                .toList();
    }

    @Test
    void tableShowsHowLongTheCallsOfEachUserWaited() {
        List<String> lines = lines(320 * MILLI);
        assertThat(lines.get(2)).endsWith("|TIME/CALL|WAIT/CALL|WATCHERS|USER");
        assertThat(lines.get(3)).endsWith("|100.0 ms|80.0 ms|7|hog");
        assertThat(lines.get(4)).endsWith("|2.0 ms|-|0|polite");
    }

    @Test
    void columnIsMissingIfNobodyWaited() {
        List<String> lines = lines(0);
        assertThat(lines.get(2)).endsWith("|TIME/CALL|WATCHERS|USER");
        assertThat(lines.get(3)).endsWith("|100.0 ms|7|hog");
    }
}
