package dev.plinth.lab.counts;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The counters find exactly the copies and objects of {@link KnownWork}. */
class CountingAgentClientIT {
    @Test
    void countsKnownWorkExactly() throws IOException, InterruptedException {
        try (CountingAgentClient counters =
                new CountingAgentClient("--enable-native-access=ALL-UNNAMED")) {
            Process work =
                    new ProcessBuilder(
                                    Path.of(System.getProperty("java.home"), "bin/java").toString(),
                                    counters.javaOption(),
                                    "--class-path=" + System.getProperty("java.class.path"),
                                    KnownWork.class.getName())
                            .redirectError(Redirect.INHERIT)
                            .start();
            try {
                assertThat(work.getInputStream().read()).isEqualTo('.');
                double once = KnownWork.ROUNDS * KnownWork.VALUE_BYTES;
                Map<String, Double> copies = new HashMap<>();
                counters.copiedBytes(work.pid())
                        .bySite()
                        .forEach((site, bytes) ->
                                copies.merge(site.split(",")[0], bytes / once, Double::sum));
                assertThat(copies)
                        .isEqualTo(
                                Map.of(
                                        "KnownWork.inTwoPieces", 1.0,
                                        "KnownWork.withOtherBytes", 1.0,
                                        "KnownWork.threeArrays", 3.0,
                                        "KnownWork.threeNative", 3.0,
                                        "KnownWork.libraries", 2.0));

                counters.startRecording(work.pid());
                work.getOutputStream().write('.');
                work.getOutputStream().flush();
                assertThat(work.getInputStream().read()).isEqualTo('.');
                counters.endRecording(work.pid());
                Span always = new Span(Instant.MIN, Instant.MAX);
                Span before = new Span(Instant.MIN, Instant.EPOCH);
                Map<Span, Tally> spans = counters.allocatedObjects(work.pid(), always, before);
                Tally objects = spans.getOrDefault(always, Tally.NONE);
                double each = KnownWork.ROUNDS;
                assertThat(objects.bySite())
                        .containsEntry("KnownWork.allocate: Object", each)
                        .containsEntry("KnownWork.allocate: long[]", each)
                        .containsEntry("KnownWork.allocate: Object[]", each)
                        .containsEntry("KnownWork.allocate: lambda", each);
                assertThat(objects.total()).isBetween(4 * each, 4.02 * each);
                assertThat(spans).containsEntry(before, Tally.NONE);
            } finally {
                work.destroyForcibly().waitFor();
            }
        }
    }

    @Test
    void aProcessWithoutTheAgentIsAnError() throws IOException {
        try (CountingAgentClient counters = new CountingAgentClient("")) {
            assertThatIOException()
                    .isThrownBy(() -> counters.copiedBytes(ProcessHandle.current().pid()))
                    .withMessageContaining("does not count");
        }
    }
}
