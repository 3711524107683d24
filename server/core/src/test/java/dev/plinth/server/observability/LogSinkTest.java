package dev.plinth.server.observability;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class LogSinkTest {
    private static final Instant NOW = Instant.parse("2026-01-02T03:04:05.678901234Z");
    private final ByteArrayOutputStream out = new ByteArrayOutputStream();

    private Log log(LogLevel level, LogSink.Format format, ZoneId zone) {
        return new Log(
                new LogSink(
                        InstantSource.fixed(NOW),
                        zone,
                        new LogSink.Settings(level, format, List.of(out))),
                "");
    }

    private Log json() {
        return log(LogLevel.INFO, LogSink.Format.JSON, ZoneOffset.UTC);
    }

    private String written() {
        return out.toString(StandardCharsets.UTF_8);
    }

    @Test
    void jsonLineHasTheFieldsAndOrderOfZap() {
        json().info("a \"line\"", "id", 7L, "urls", List.of("u"), "took", Duration.ofMillis(15));
        assertThat(written())
                .matches(
                        "\\{\"level\":\"info\",\"ts\":\"2026-01-02T03:04:05.678901Z\",\"caller\":\"observability/LogSinkTest.java:\\d+\",\"msg\":\"a \\\\\"line\\\\\"\",\"id\":7,\"urls\":\\[\"u\"],\"took\":\"15ms\"}\n");
    }

    @Test
    void loggerNamesAreShownButPackageNamesAreNot() {
        json().named("raft").warn("x");
        json().named("dev.plinth.walio").info("y");
        assertThat(written().lines().toList().get(0)).contains("\"logger\":\"raft\",\"caller\"");
        assertThat(written().lines().toList().get(1)).doesNotContain("\"logger\"");
    }

    @Test
    void fieldsOfTheLoggerComeBeforeThoseOfTheLine() {
        json().with("a", 1).with("b", 2).warn("x", "c", 3);
        assertThat(written()).endsWith("\"msg\":\"x\",\"a\":1,\"b\":2,\"c\":3}\n");
    }

    @Test
    void errorCarriesCauseAndStackTrace() {
        json().error("failed", new IllegalStateException("why"), "file", "f");
        assertThat(written())
                .contains("\"file\":\"f\",\"error\":\"why\",\"stacktrace\":\"java.lang.Illegal");
        assertThat(written().lines()).hasSize(1);
    }

    @Test
    void linesBelowTheLevelAreNotWritten() {
        Log log = log(LogLevel.WARN, LogSink.Format.JSON, ZoneOffset.UTC);
        log.info("x");
        log.debug("x");
        assertThat(written()).isEmpty();
        assertThat(log.isLoggable(System.Logger.Level.INFO)).isFalse();
    }

    @Test
    void consoleIsTabSeparatedAndZonesHaveAnOffset() {
        log(LogLevel.INFO, LogSink.Format.CONSOLE, ZoneOffset.ofHours(2))
                .info("x", "k", true, "l", List.of(1, 2));
        assertThat(written())
                .matches(
                        "2026-01-02T05:04:05.678901\\+0200\tinfo\tobservability/LogSinkTest.java:\\d+\tx\t\\{\"k\": true, \"l\": \\[1, 2]}\n");
    }

    @Test
    void pathIsWrittenAsText() {
        json().info("x", "file", Path.of("a", "b"));
        assertThat(written()).contains("\"file\":\"a/b\"");
    }

    @Test
    void toolsWriteWholeSeconds() {
        log(LogLevel.INFO, LogSink.Format.TOOL, ZoneOffset.ofHours(2)).info("x");
        assertThat(written()).startsWith("2026-01-02T05:04:05+02:00\tinfo\t").endsWith("\tx\n");
    }

    @Test
    void systemLoggerAcceptsPlaceholdersOrFields() {
        System.Logger log = json();
        log.log(System.Logger.Level.INFO, "got {0} of {1}", "a", "b");
        log.log(System.Logger.Level.WARNING, "opened", "path", "p");
        assertThat(written())
                .contains("\"msg\":\"got a of b\"}")
                .contains("\"msg\":\"opened\",\"path\":\"p\"}");
    }

    @Test
    void repeatedLinesAreSampled() {
        Log log = json();
        for (int i = 0; i < 1000; i++) {
            log.info("same");
        }
        assertThat(written().lines()).hasSize(100 + 9);
    }

    @Test
    void noKeyOccursTwice() {
        json().error("x", new IllegalStateException("why"), "level", 1, "error", 2, "a", 3, "a", 4);

        assertThat(written())
                .contains("\"level-2\":1,\"error-2\":2,\"a\":3,\"a-2\":4,\"error\":\"why\"");
    }

    @Test
    void namedPlaceholdersBecomeFields() {
        System.Logger log = json();
        log.log(System.Logger.Level.INFO, "repaired: path={0}, size={1}, error=EOF", "a, b", 4096);

        assertThat(written())
                .contains(
                        "\"msg\":\"repaired\",\"path\":\"a, b\",\"size\":4096,\"error\":\"EOF\"}");
    }

    @Test
    void journalLearnsThePriorityOfEachLine() {
        for (LogSink.Format format : List.of(LogSink.Format.JSON, LogSink.Format.CONSOLE)) {
            Log log =
                    new Log(
                            new LogSink(
                                    InstantSource.fixed(NOW),
                                    ZoneOffset.UTC,
                                    new LogSink.Settings(
                                            LogLevel.INFO,
                                            format,
                                            List.of(new SystemdJournalStream(out)))),
                            "");
            log.info("x");
            log.warn("x");
            log.error("x");
        }

        assertThat(written().lines().map(line -> line.substring(0, 4)))
                .containsExactly("<6>{", "<4>{", "<3>{", "<6>2", "<4>2", "<3>2");
    }

    @ParameterizedTest
    @EnumSource(LogSink.Format.class)
    void lineHasALimitAndSaysWhereItWasCut(LogSink.Format format) {
        String text = "x".repeat(1_000_000);

        log(LogLevel.INFO, format, ZoneOffset.UTC)
                .error(
                        text,
                        new IOException(text),
                        "text",
                        text,
                        "list",
                        Collections.nCopies(1_000_000, "y"),
                        "last",
                        7);

        assertThat(written())
                .hasSizeLessThan(3 * JsonText.LINE_CHARS_MAX)
                .contains("x... (cut from 1000000 characters)", "\"... (cut)\"]", "\"last\":");
    }
}
