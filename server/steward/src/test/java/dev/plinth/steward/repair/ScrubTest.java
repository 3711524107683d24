package dev.plinth.steward.repair;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.boot.WholeMember;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.member.ClusterCalls;
import dev.plinth.server.state.storage.DamagedReads;
import dev.plinth.server.testing.AwaitedLines;
import dev.plinth.steward.StewardAssembly;
import dev.plinth.steward.survey.Report;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.nio.file.Path;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The scrub, on a member whose clock the test moves. */
class ScrubTest {
    private static final long HOUR = TimeUnit.HOURS.toNanos(1);
    private static final String SCRUBBED = "scrub found no damage";

    private final AwaitedLines lines = new AwaitedLines();
    private final SimulatedDisk disk = new SimulatedDisk();
    private long now;
    private final List<WholeMember> members = new ArrayList<>();

    private Scrub scrub(String... flags) throws Exception {
        return Objects.requireNonNull(components(flags).scrub());
    }

    private StewardAssembly.Components components(String... flags) throws Exception {
        Clock clock =
                new Clock() {
                    @Override
                    public long monotonicNanos() {
                        return now;
                    }

                    @Override
                    public long wallMillis() {
                        return now / 1_000_000;
                    }
                };
        LogSink sink =
                new LogSink(
                        InstantSource.system(),
                        ZoneOffset.UTC,
                        new LogSink.Settings(LogLevel.INFO, LogSink.Format.JSON, List.of(lines)));
        Log log = new Log(sink, "");
        disk.makeDurableDirectory(Path.of("/data"));
        WholeMember member =
                WholeMember.start(
                        WholeMember.config(
                                Stream.concat(
                                                Stream.of("--data-dir=/data", "--auto-repair"),
                                                Stream.of(flags))
                                        .toList()),
                        null,
                        new WholeMember.Surroundings(
                                disk,
                                clock,
                                new Random(1),
                                log,
                                Runnable::run,
                                entries -> entries,
                                WholeMember.Limits.USUAL,
                                () -> {},
                                (_, _, _) -> PeerTransport.NONE));
        members.add(member);
        return new StewardAssembly(
                        member.opened().context().config(), null, clock, new Random(1), log)
                .components(
                        member.opened(),
                        new IdleHost(member.transport(), member.cluster()),
                        (_, _, _, _) -> new CompletableFuture<>());
    }

    /** The steward gets no turns here, so it takes no steps. */
    private record IdleHost(PeerTransport transport, ClusterCalls cluster)
            implements StewardAssembly.Host {
        @Override
        public Executor computations() {
            return Runnable::run;
        }

        @Override
        public void defragment(long patienceNanos) {}

        @Override
        public void startAgain(boolean isRepair) {}

        @Override
        public void fail(Throwable cause) {
            throw new AssertionError(cause);
        }
    }

    private static boolean reportsDamage(StewardAssembly.Components components) {
        return ((Report.Running) components.routes().reports().get()).hasFlag(Report.Flag.DAMAGED);
    }

    private void readDamagedPage() {
        DamagedReads.meet(members.getFirst().opened().pageDamage(), 7);
    }

    @AfterEach
    void stop() {
        members.forEach(WholeMember::drop);
        disk.endProcess();
    }

    private void pass(long nanos, int turns, Scrub scrub) {
        for (int turn = 0; turn < turns; turn++) {
            now += nanos;
            var _ = scrub.doWork();
        }
    }

    /** Nothing would repair it any more, and the others would wait for it until its restart. */
    @Test
    void memberIsSoundAgainAfterAPassWithoutDamage() throws Exception {
        StewardAssembly.Components components = components("--scrub-interval=1h", "--scrub-rate=0");
        Scrub scrub = Objects.requireNonNull(components.scrub());
        readDamagedPage();
        assertThat(reportsDamage(components)).isTrue();
        pass(1, 1, scrub);
        assertThat(reportsDamage(components)).isTrue();

        pass(HOUR / 60, 20, scrub);
        assertThat(lines.has(SCRUBBED)).isTrue();
        assertThat(reportsDamage(components)).isFalse();
    }

    @Test
    void passDoesNotClearDamageThatAReaderMetMeanwhile() throws Exception {
        StewardAssembly.Components components = components("--scrub-interval=1h", "--scrub-rate=0");
        Scrub scrub = Objects.requireNonNull(components.scrub());
        pass(HOUR / 60, 1, scrub);
        readDamagedPage();
        pass(HOUR / 60, 20, scrub);
        assertThat(lines.has(SCRUBBED)).isFalse();
        assertThat(reportsDamage(components)).isTrue();

        pass(HOUR / 10, 20, scrub);
        assertThat(reportsDamage(components)).isFalse();
    }

    @ParameterizedTest
    @CsvSource({"1, false", "0, true", "9223372036854775807, true"})
    void rateLimitsBytesPerSecond(long rate, boolean endsSoon) throws Exception {
        Scrub scrub = scrub("--scrub-interval=1h", "--scrub-rate=" + rate);
        pass(HOUR, 1, scrub);
        pass(1_000_000_000L, 20, scrub);
        assertThat(lines.has(SCRUBBED)).isEqualTo(endsSoon);
        pass(1000 * HOUR, 20, scrub);
        assertThat(lines.has(SCRUBBED)).isTrue();
    }

    @ParameterizedTest
    @CsvSource({"0s, false", "2562047h, true"})
    void firstPassComesAfterAMinuteUnlessThereAreNone(String interval, boolean scrubs)
            throws Exception {
        pass(HOUR / 60, 20, scrub("--scrub-interval=" + interval));
        assertThat(lines.has(SCRUBBED)).isEqualTo(scrubs);
    }
}
