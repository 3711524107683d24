package dev.plinth.server.boot.warmup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.shared.config.ConfigRules;
import dev.plinth.server.shared.config.FlagParser;
import dev.plinth.server.shared.config.FlagTable;
import dev.plinth.server.shared.observe.Log;
import dev.plinth.server.shared.observe.LogLevel;
import dev.plinth.server.shared.observe.LogSink;
import dev.plinth.walio.io.SystemClock;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class WarmUpTest {
    private static final Duration FOREVER = Duration.ofDays(1);

    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final Log log =
            new Log(
                    new LogSink(
                            InstantSource.system(),
                            ZoneOffset.UTC,
                            new LogSink.Settings(
                                    LogLevel.DEBUG, LogSink.Format.JSON, List.of(out))),
                    "");

    @Test
    void theMemberWaitsUntilItIsComplete() {
        WarmUp warmUp = new WarmUp(_ -> {}, FOREVER, true, log);
        warmUp.memberStarts();
        warmUp.beforeServing();
        assertThat(warmUp.warmth().isWarm()).isTrue();
        assertThat(logged()).contains("\"outcome\":\"complete\"");
    }

    @Test
    void workThatHangsDelaysTheMemberOnlyUntilTheLimitAndIsToldToStop() throws Exception {
        CompletableFuture<BooleanSupplier> isWanted = new CompletableFuture<>();
        CountDownLatch released = new CountDownLatch(1);
        WarmUp warmUp =
                new WarmUp(
                        wanted -> {
                            isWanted.complete(wanted);
                            released.await();
                        },
                        Duration.ofMillis(1),
                        true,
                        log);
        warmUp.memberStarts();
        try {
            assertThat(isWanted.get().getAsBoolean()).isTrue();
            warmUp.beforeServing();
            assertThat(isWanted.get().getAsBoolean()).isFalse();
            assertThat(logged()).contains("\"outcome\":\"cut short\"");
        } finally {
            released.countDown();
        }
    }

    @Test
    void aFailureDoesNotKeepTheMemberFromStarting() {
        WarmUp warmUp =
                new WarmUp(
                        _ -> {
                            throw new IOException("no files in memory");
                        },
                        FOREVER,
                        false,
                        log);
        warmUp.runToEnd(FOREVER);
        assertThat(warmUp.warmth().isWarm()).isTrue();
        assertThat(logged()).contains("failed: java.io.IOException: no files in memory");
    }

    @Test
    void withoutTheFlagTheProcessIsWarmAtOnce() throws Exception {
        assertThat(warmUp().warmth().isWarm()).isFalse();
        assertThat(warmUp("--warm-up=false").warmth().isWarm()).isTrue();
    }

    private WarmUp warmUp(String... flags) throws Exception {
        FlagParser parser = new FlagParser(FlagTable.standard());
        return WarmUp.of(
                ConfigRules.conclude(parser.parse(List.of(flags)).values()),
                new SystemClock(),
                log);
    }

    private String logged() {
        return out.toString(StandardCharsets.UTF_8);
    }
}
