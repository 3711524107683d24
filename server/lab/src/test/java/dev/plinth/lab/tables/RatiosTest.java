package dev.plinth.lab.tables;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.cli.Command;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.lab.tables.ComparisonTable.Figure;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RatiosTest {
    @TempDir private Path folder = Path.of("");

    /** Creates ratios to a first peer whose figures are both 1. */
    private static Ratios ratios(double rate, double latency) {
        Map<String, List<double[]>> rounds = new LinkedHashMap<>();
        rounds.put("etcd", List.of(new double[] {1, 1}));
        rounds.put("plinth", List.of(new double[] {rate, latency}));
        Ratios ratios = new Ratios();
        ratios.add(
                new ComparisonTable<>(
                        "PUT, 1 member, 5 rounds",
                        List.of(
                                new Figure<>("rate", values -> values[0], true),
                                new Figure<>("latency", values -> values[1])),
                        rounds));
        return ratios;
    }

    @Test
    void reportsFiguresThatBecameWorse() throws IOException {
        Path file = folder.resolve("ratios");
        ratios(2, 0.5).write(file);
        assertThat(Files.readString(file))
                .isEqualTo("PUT, 1 member\trate\t2.000\nPUT, 1 member\tlatency\t0.500\n");
        assertThat(ratios(1.7, 0.6).worseThan(file)).isEmpty();
        assertThat(ratios(4, 0.1).worseThan(file)).isEmpty();
        assertThat(ratios(1.5, 0.7).worseThan(file))
                .containsExactly(
                        "worse than before: PUT, 1 member: rate: x1.50, was x2.00",
                        "worse than before: PUT, 1 member: latency: x0.70, was x0.50");
    }

    @Test
    void comparesWithFileBeforeOverwritingIt() throws Exception {
        Path file = folder.resolve("ratios");
        ratios(2, 0.5).write(file);
        Command command = new Command("compare", "").flags(RatioFiles.RECORD, RatioFiles.AGAINST);
        List<String> words = List.of("--record=" + file, "--against=" + file);
        RatioFiles files = new RatioFiles(ParsedFlags.parse(command, words));
        List<String> output = new ArrayList<>();

        assertThatThrownBy(() -> files.recordAndCompare(ratios(1, 0.5), output::add))
                .isInstanceOf(ToolFailure.class);

        assertThat(output)
                .containsExactly("worse than before: PUT, 1 member: rate: x1.00, was x2.00");
        assertThat(Files.readString(file)).contains("rate\t1.000");
    }

    @Test
    void readsFilesWithCommentsAndEmptyLines() throws IOException {
        Path file = folder.resolve("ratios");
        Files.writeString(file, "# at night\r\n\r\nPUT, 1 member\trate\t9\r\nother\trate\t1");
        assertThat(ratios(2, 0.5).worseThan(file)).hasSize(1);
    }

    @Test
    void namesALoadThatTheFileLacks() throws IOException {
        Path file = folder.resolve("ratios");
        Files.writeString(file, "PUT, 1 member, renamed\trate\t2\n");
        assertThat(ratios(2, 0.5).missingIn(file))
                .containsExactly("not compared, because the file lacks it: PUT, 1 member");
        ratios(2, 0.5).write(file);
        assertThat(ratios(2, 0.5).missingIn(file)).isEmpty();
    }

    @Test
    void reportsInvalidFiles() throws IOException {
        Path file = folder.resolve("ratios");
        Files.writeString(file, "\nPUT, 1 member rate 2");
        assertThatThrownBy(() -> ratios(2, 0.5).worseThan(file))
                .isInstanceOf(IOException.class)
                .hasMessageStartingWith(file + ":2: expected");
        Files.writeString(file, "GET\trate\t2");
        assertThatThrownBy(() -> ratios(2, 0.5).worseThan(file))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("--record");
    }
}
