package dev.plinth.report;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class LineChartTest {
    @Test
    void linesFillTheFrameAndNamesStayText() {
        String svg =
                LineChart.linear(
                        "puts < 1 s",
                        List.of(new LineChart.Mark(0, "begin"), new LineChart.Mark(10, "end")),
                        List.of(
                                new LineChart.Line(
                                        "<b>", 0, List.of(new Point(0, 0), new Point(10, 4)))));

        assertThat(svg)
                .contains("<h3>puts &lt; 1 s</h3>", "<title>puts &lt; 1 s</title>", "</i>&lt;b&gt;")
                .contains("colour0\" x1=\"13.00%\" y1=\"200.0\" x2=\"99.50%\" y2=\"14.0\"/>");
    }
}
