package dev.plinth.pagestore.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.plinth.pagestore.Batcher;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.pagestore.format.ValueSource;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.sim.SimulatedDisk;
import dev.plinth.walio.peers.Sizes;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Whatever a caller's function throws, that caller gets it, and nobody else is affected. */
class ThrowingFunctionsTest {
    private static final int CALLS = 8;

    private final Database database = open();
    private final ModelBucket expected = new ModelBucket();
    private final AtomicInteger runs = new AtomicInteger();

    private enum Thrower {
        NOBODY,
        CHANGE,
        ACTION
    }

    private static Database open() {
        SimulatedDisk disk = new SimulatedDisk();
        disk.makeDurableDirectory(Path.of("/data"));
        return Database.open(disk, Path.of("/data/db"), Options.defaults());
    }

    @AfterEach
    void verifyAndClose() {
        try (database) {
            Replayer.verify(database, expected);
        }
    }

    /** Throws even a checked exception, as code in Kotlin or Scala can. */
    @SuppressWarnings("unchecked")
    private static <T extends Throwable> void sneak(Throwable thrown) throws T {
        throw (T) thrown;
    }

    private static Throwable anyThrowable(SplittableRandom random) {
        return switch (random.nextInt(5)) {
            case 0 -> new IOException();
            case 1 -> new StackOverflowError();
            case 2 -> new CancellationException();
            case 3 -> new CompletionException(new IllegalStateException());
            default -> new IllegalArgumentException();
        };
    }

    /** A call that creates a bucket, and then verifies what has become of it. */
    private Runnable call(
            Consumer<Consumer<WriteTransaction>> update, Thrower thrower, Throwable thrown) {
        byte[] name = Replayer.bytes("b" + expected.entries.size() + thrower);
        if (thrower != Thrower.CHANGE) {
            expected.entries.put(name, new ModelBucket());
        }
        AtomicInteger actions = new AtomicInteger();
        Consumer<WriteTransaction> change =
                write -> {
                    runs.incrementAndGet();
                    write.createBucket(name);
                    if (thrower == Thrower.ACTION) {
                        write.onCommit(() -> sneak(thrown));
                    }
                    write.onCommit(actions::incrementAndGet);
                    if (thrower == Thrower.CHANGE) {
                        sneak(thrown);
                    }
                };
        return () -> {
            assertThat(catchThrowable(() -> update.accept(change)))
                    .isSameAs(thrower == Thrower.NOBODY ? null : thrown);
            assertThat(actions).hasValue(thrower == Thrower.CHANGE ? 0 : 1);
        };
    }

    private static void runTogether(List<Runnable> calls) throws Exception {
        List<FutureTask<Boolean>> tasks = new ArrayList<>();
        for (Runnable call : calls) {
            tasks.add(new FutureTask<>(call, true));
            Thread.ofVirtual().start(tasks.getLast());
        }
        for (FutureTask<Boolean> task : tasks) {
            task.get(1, TimeUnit.MINUTES);
        }
    }

    @Test
    void eachCallerGetsItsOwnOutcome() throws Exception {
        Batcher batcher = new Batcher(database, CALLS, Long.MAX_VALUE);
        for (long seed = 0; seed < Sizes.of(20, 400); seed++) {
            SplittableRandom random = new SplittableRandom(seed);
            List<Runnable> calls = new ArrayList<>();
            for (int i = 0; i < CALLS; i++) {
                calls.add(
                        call(
                                seed % 4 == 3 ? database::update : batcher::update,
                                Thrower.values()[random.nextInt(3)],
                                anyThrowable(random)));
            }
            runTogether(calls);
        }
    }

    @Test
    void manyFailuresInABatchDoNotMultiplyTheWork() throws Exception {
        int count = 200;
        Batcher batcher = new Batcher(database, count, Long.MAX_VALUE);
        List<Runnable> calls = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            Thrower thrower = i % 2 == 0 ? Thrower.NOBODY : Thrower.CHANGE;
            calls.add(call(batcher::update, thrower, new IllegalStateException()));
        }
        runTogether(calls);
        assertThat(runs).hasValueLessThanOrEqualTo(3 * count);
    }

    @Test
    void commitWhoseValueSourceThrowsIsRolledBack() {
        IOException thrown = new IOException();
        ValueSource source =
                new ValueSource() {
                    @Override
                    public int length(int number) {
                        return 5000;
                    }

                    @Override
                    public void copyTo(int number, MemorySegment target, long offset) {
                        sneak(thrown);
                    }
                };
        try (WriteTransaction write = database.beginWrite()) {
            write.append(write.createBucket(new byte[] {1}), new byte[] {2}, source, 0);
            assertThat(catchThrowable(write::commit)).isSameAs(thrown);
            assertThat(write.isOpen()).isFalse();
        }
        call(database::update, Thrower.NOBODY, thrown).run();
    }
}
