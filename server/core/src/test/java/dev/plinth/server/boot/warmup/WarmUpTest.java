package dev.plinth.server.boot.warmup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.config.ConfigRules;
import dev.plinth.server.config.FlagParser;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.walio.io.SystemClock;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class WarmUpTest {
    private static final Duration FOREVER = Duration.ofDays(1);
    private static final Duration MOMENT = Duration.ofMillis(1);
    private static final WarmUp.Plan BOTH = new WarmUp.Plan(true, true, true, false);
    private static final WarmUp.Plan NO_STEP = new WarmUp.Plan(false, false, false, true);

    private record Call(String name, BooleanSupplier isWanted) {}

    private final BlockingQueue<Call> calls = new LinkedBlockingQueue<>();
    private final CountDownLatch released = new CountDownLatch(1);
    private volatile @Nullable IOException failure;

    /** Hangs until it is released. */
    private final WarmUp.Work work =
            new WarmUp.Work() {
                @Override
                public void firstCalls(BooleanSupplier isWanted)
                        throws IOException, InterruptedException {
                    run(new Call("first", isWanted));
                }

                @Override
                public void fullWarmUp(
                        boolean isAlone, boolean lowersCompilers, BooleanSupplier isWanted)
                        throws IOException, InterruptedException {
                    String shape = isAlone ? "alone" : "cluster";
                    run(new Call(lowersCompilers ? shape + ", low compilers" : shape, isWanted));
                }

                private void run(Call call) throws IOException, InterruptedException {
                    calls.add(call);
                    IOException planned = failure;
                    if (planned != null) {
                        throw planned;
                    }
                    released.await();
                }
            };

    private final ByteArrayOutputStream out = new ByteArrayOutputStream();
    private final Log log =
            new Log(
                    new LogSink(
                            InstantSource.system(),
                            ZoneOffset.UTC,
                            new LogSink.Settings(
                                    LogLevel.DEBUG, LogSink.Format.JSON, List.of(out))),
                    "");

    @AfterEach
    void release() {
        released.countDown();
    }

    @Test
    void theMemberServesAfterTheFirstCallsAndIsWarmAfterAll() throws Exception {
        WarmUp warmUp = warmUp(BOTH, FOREVER);
        released.countDown();
        warmUp.startFirstCalls();
        warmUp.beforeServing();
        assertThat(logged()).contains("\"outcome\":\"complete\"");
        assertThat(warmUp.warmUpState().isWarm()).isFalse();
        warmUp.startFullWarmUp(true);
        awaitWarm(warmUp);
        assertThat(calls).extracting(Call::name).containsExactly("first", "alone");
    }

    @Test
    void firstCallsThatHangDelayTheMemberOnlyUntilTheLimitAndAreToldToStop() throws Exception {
        WarmUp warmUp = warmUp(BOTH, MOMENT);
        warmUp.startFirstCalls();
        BooleanSupplier isWanted = calls.take().isWanted();
        assertThat(isWanted.getAsBoolean()).isTrue();
        warmUp.beforeServing();
        assertThat(isWanted.getAsBoolean()).isFalse();
        assertThat(logged()).contains("\"outcome\":\"cut short\"");
    }

    @Test
    void aProcessWhoseWarmUpHangsIsWarmAtTheLimit() throws Exception {
        WarmUp warmUp = warmUp(BOTH, MOMENT);
        warmUp.startFullWarmUp(false);
        awaitWarm(warmUp);
        assertThat(calls.take().isWanted().getAsBoolean()).isFalse();
        assertThat(logged()).contains("\"outcome\":\"cut short\"");
    }

    @Test
    void aFailureIsOnlyLogged() throws Exception {
        failure = new IOException("no files in memory");
        WarmUp warmUp = warmUp(BOTH, FOREVER);
        warmUp.startFirstCalls();
        warmUp.beforeServing();
        warmUp.startFullWarmUp(false);
        awaitWarm(warmUp);
        assertThat(logged()).contains("failed: java.io.IOException: no files in memory");
    }

    @Test
    void aProcessThatHasWarmedUpBeforeItsMemberDoesNotRepeatThat() {
        WarmUp warmUp = warmUp(BOTH, FOREVER);
        released.countDown();
        warmUp.runBesideOldProcess(FOREVER, true, () -> false);
        assertThat(warmUp.warmUpState().isWarm()).isTrue();
        warmUp.startFirstCalls();
        warmUp.beforeServing();
        warmUp.startFullWarmUp(true);
        assertThat(calls).extracting(Call::name).containsExactly("cluster, low compilers");
    }

    @Test
    void aWarmUpThatHangsDelaysTheTakeOverOnlyUntilTheLimit() throws Exception {
        WarmUp warmUp = warmUp(BOTH, FOREVER);
        warmUp.runBesideOldProcess(MOMENT, false, () -> false);
        assertThat(warmUp.warmUpState().isWarm()).isTrue();
        assertThat(calls.take().isWanted().getAsBoolean()).isFalse();
    }

    @Test
    void ifTheOldProcessEndsTheMemberStartsColdAndWarmsUpLater() throws Exception {
        WarmUp warmUp = warmUp(BOTH, FOREVER);
        warmUp.runBesideOldProcess(FOREVER, false, () -> !calls.isEmpty());
        assertThat(calls.take().isWanted().getAsBoolean()).isFalse();
        assertThat(warmUp.warmUpState().isWarm()).isFalse();

        warmUp.startFullWarmUp(true);
        assertThat(calls.take().isWanted().getAsBoolean()).isTrue();
        released.countDown();
        awaitWarm(warmUp);
    }

    @Test
    void withoutTheFlagTheProcessIsWarmAtOnce() throws Exception {
        WarmUp warmUp = warmUp(plan(), FOREVER);
        assertThat(warmUp.warmUpState().isWarm()).isTrue();
        warmUp.startFirstCalls();
        warmUp.beforeServing();
        warmUp.startFullWarmUp(true);
        assertThat(plan().hasFirstCalls()).isFalse();
        assertThat(plan().hasFullWarmUp()).isFalse();
        assertThat(calls).isEmpty();
    }

    @Test
    void anOperatorWhoAsksOrWaitsForTheWarmUpGetsIt() throws Exception {
        for (String flag : List.of("--warm-up", "--warm-up=true", "--wait-for-warm-up=1m")) {
            WarmUp warmUp = warmUp(plan(flag), FOREVER);
            assertThat(warmUp.warmUpState().isWarm()).as(flag).isFalse();
            assertThat(warmUp.runsBeforeTakeOver()).as(flag).isTrue();
        }
        assertThat(plan("--warm-up=auto")).isEqualTo(plan());
        assertThat(plan("--warm-up=false", "--wait-for-warm-up=1m")).isEqualTo(NO_STEP);
    }

    @Test
    void byDefaultTheProcessWarmsUpBeforeATakeOver() throws Exception {
        WarmUp warmUp = warmUp(plan(), FOREVER);
        assertThat(warmUp.runsBeforeTakeOver()).isTrue();
        AtomicBoolean wasWanted = new AtomicBoolean();
        warmUp.runBesideOldProcess(
                FOREVER,
                false,
                () -> {
                    if (!calls.isEmpty() && released.getCount() > 0) {
                        wasWanted.set(calls.element().isWanted().getAsBoolean());
                        released.countDown();
                    }
                    return false;
                });
        assertThat(wasWanted).isTrue();
        assertThat(logged()).contains("\"outcome\":\"complete\"");
    }

    @Test
    void itNeedsTheLaunchersConsentAndTwoCores() throws Exception {
        ServerConfig on = config("--warm-up=true");
        assertThat(WarmUp.Plan.of(on, null, false)).isEqualTo(NO_STEP);
        assertThat(WarmUp.Plan.of(on, 1999, false).hasFullWarmUp()).isFalse();
        assertThat(WarmUp.Plan.of(on, 1999, false).runsBeforeTakeOver()).isFalse();
        assertThat(WarmUp.Plan.of(on, 2000, false).hasFullWarmUp()).isTrue();
    }

    @Test
    void theFlagsTellWhetherTheMemberIsAlone() throws Exception {
        assertThat(WarmUp.Plan.of(config(), 2000, true).seemsAlone()).isTrue();
        for (String flag :
                List.of(
                        "--initial-cluster-state=existing",
                        "--initial-cluster=default=http://localhost:2380,b=http://localhost:2381")) {
            assertThat(WarmUp.Plan.of(config(flag), 2000, true).seemsAlone()).isFalse();
        }
    }

    private WarmUp warmUp(WarmUp.Plan plan, Duration limit) {
        return new WarmUp(
                work, plan, new WarmUp.Times(limit, Duration.ZERO, limit), new SystemClock(), log);
    }

    private static WarmUp.Plan plan(String... flags) throws Exception {
        return WarmUp.Plan.of(config(flags), 2000, false);
    }

    private static ServerConfig config(String... flags) throws Exception {
        return ConfigRules.buildConfig(
                new FlagParser(FlagTable.standard()).parse(List.of(flags)).values());
    }

    private static void awaitWarm(WarmUp warmUp) throws InterruptedException {
        CountDownLatch warm = new CountDownLatch(1);
        warmUp.warmUpState().whenWarm(warm::countDown);
        warm.await();
    }

    private String logged() {
        return out.toString(StandardCharsets.UTF_8);
    }
}
