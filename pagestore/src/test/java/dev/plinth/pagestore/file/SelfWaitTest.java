package dev.plinth.pagestore.file;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.pagestore.Batcher;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.WriteTransaction;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.format.ValueSource;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.LockWait;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.LinuxDisk;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A caller that waits for itself gets an exception, and one that waits for others does not. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class SelfWaitTest {
    private static final byte[] NAME = {1};
    private static final long LIMIT = LockWait.SELF_WAIT_NANOS;

    @TempDir Path folder;

    private final AtomicLong now = new AtomicLong();

    /** How much time passes whenever somebody reads the clock. */
    private volatile long tickNanos = LIMIT / 2;

    private final Clock clock =
            new Clock() {
                @Override
                public long monotonicNanos() {
                    return now.addAndGet(tickNanos);
                }

                @Override
                public long wallMillis() {
                    return 0;
                }
            };

    private Database open(String name, LockWait wait) {
        Options options =
                Options.defaults().withDurability(Durability.AT_CHECKPOINT).withLockWait(wait);
        return Database.open(new LinuxDisk(), folder.resolve(name), options);
    }

    private Database open() {
        return open("db", LockWait.forever(clock));
    }

    /** A wait without a timeout that runs an action once this much time has passed. */
    private LockWait waitThen(long nanos, Runnable action) {
        long due = now.get() + nanos;
        return new LockWait(
                0,
                Long.MAX_VALUE,
                () -> {},
                clock,
                _ -> {
                    if (now.get() >= due) {
                        action.run();
                    }
                });
    }

    /** Runs an action on another thread as soon as this one waits. */
    private static CompletableFuture<Void> onceWaiting(Runnable action) {
        Thread waiter = Thread.currentThread();
        return CompletableFuture.runAsync(() -> {
            while (waiter.getState() != Thread.State.TIMED_WAITING) {
                Thread.onSpinWait();
            }
            action.run();
        });
    }

    @Test
    void secondOpenFailsAndLeavesTheFirstIntact() {
        try (Database first = open()) {
            assertThatIllegalStateException()
                    .isThrownBy(this::open)
                    .withMessageContaining("db is already open in this process");
            first.update(transaction -> transaction.createBucket(NAME));
            assertThatThrownBy(() -> open("db", LockWait.upTo(3 * LIMIT, clock)))
                    .isInstanceOf(DatabaseException.LockTimeout.class);
        }
        open().close();
    }

    @Test
    void secondOpenWaitsForAFirstThatEndsSoonOrIfItHasANotice() {
        tickNanos = LIMIT / 10;
        Database first = open();
        Database second = open("db", waitThen(LIMIT / 2, first::close));
        open("db", waitThen(5 * LIMIT, second::close).withNotice(LIMIT, () -> {})).close();
    }

    @Test
    void openWaitsForAnotherProcessWithoutALimit() throws IOException, InterruptedException {
        open().close();
        Process holder =
                new ProcessBuilder("flock", folder.resolve("db").toString(), "cat").start();
        try (Database _ = open("other", LockWait.forever(clock))) {
            holder.getOutputStream().write('x');
            holder.getOutputStream().flush();
            assertThat(holder.getInputStream().read()).as("the echo under the lock").isEqualTo('x');
            long start = now.get();
            open("db", waitThen(5 * LIMIT, () -> endInput(holder))).close();
            assertThat(now.get() - start).isGreaterThanOrEqualTo(5 * LIMIT);
        } finally {
            endInput(holder);
            holder.waitFor();
        }
    }

    private static void endInput(Process process) {
        try {
            process.getOutputStream().close();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void writeOrCloseInsideUpdateFailsAtOnceAndRollsBack() {
        tickNanos = 0;
        try (Database database = open()) {
            Batcher batcher = new Batcher(database, 2, Long.MAX_VALUE);
            Runnable[] mistakes = {
                () -> database.update(_ -> {}),
                () -> batcher.update(_ -> {}),
                database::beginWrite,
                database::close
            };
            for (Runnable mistake : mistakes) {
                assertThatIllegalStateException()
                        .isThrownBy(() ->
                                database.update(transaction -> {
                                    transaction.createBucket(NAME);
                                    mistake.run();
                                }))
                        .withMessageContaining("inside update");
            }
        }
    }

    @Test
    void updateMayWriteToAnotherDatabaseAndAfterItsCommit() {
        try (Database database = open();
                Database other = open("other", LockWait.forever(clock))) {
            database.update(transaction -> {
                transaction.createBucket(NAME);
                other.update(inner -> inner.createBucket(NAME));
                transaction.onCommit(() -> database.update(next -> next.deleteBucket(NAME)));
            });
            assertThat(database.<Boolean>view(read -> read.bucket(NAME) == null)).isTrue();
        }
    }

    @Test
    void writeOrCloseBesideOwnWriteTransactionFails() {
        try (Database database = open();
                WriteTransaction transaction = database.beginWrite()) {
            assertThatIllegalStateException()
                    .isThrownBy(database::beginWrite)
                    .withMessageContaining("commit or close it first");
            assertThatIllegalStateException().isThrownBy(database::close);
            transaction.commit();
        }
    }

    @Test
    void closeBesideOwnReaderFailsAndLeavesTheDatabaseOpen() {
        try (Database database = open();
                ReadTransaction reader = database.beginRead()) {
            assertThatIllegalStateException()
                    .isThrownBy(database::close)
                    .withMessageContaining("close it before the database");
            database.update(transaction -> transaction.createBucket(NAME));
            assertThat(reader.bucket(NAME)).isNull();
            // The checkpoint's reader stays, and must not count as this thread's.
            assertThat(database.checkpoint().advanced()).isTrue();
        }
    }

    @Test
    void readerIsNotBlockedByACloseThatWaitsForIt() {
        Database database = open();
        CompletableFuture<Void> closed;
        try (ReadTransaction reader = database.beginRead()) {
            closed = CompletableFuture.runAsync(database::close);
            assertThatThrownBy(
                            () -> {
                                while (!closed.isDone()) {
                                    database.beginRead().close();
                                }
                            })
                    .isInstanceOf(DatabaseException.NotOpen.class);
            assertThatThrownBy(database::beginWrite).isInstanceOf(DatabaseException.NotOpen.class);
            assertThatIllegalStateException().isThrownBy(database::close);
            assertThat(reader.bucket(NAME)).isNull();
        }
        database.close();
        open().close();
        closed.join();
    }

    @Test
    void slowCommitOnAnotherThreadIsNoMistake() {
        Thread waiter = Thread.currentThread();
        CompletableFuture<Boolean> committing = new CompletableFuture<>();
        ValueSource slow =
                new ValueSource() {
                    @Override
                    public int length(int number) {
                        return 1;
                    }

                    @Override
                    public void copyTo(int number, MemorySegment target, long offset) {
                        committing.complete(true);
                        while (waiter.isAlive() && waiter.getState() != Thread.State.WAITING) {
                            Thread.onSpinWait();
                        }
                    }
                };
        try (Database database = open()) {
            WriteTransaction first = database.beginWrite();
            first.append(first.createBucket(NAME), NAME, slow, 0);
            CompletableFuture<Void> committed = CompletableFuture.runAsync(first::commit);
            while (!committing.isDone() && !waiter.isInterrupted()) {
                Thread.onSpinWait(); // a join would look like the wait for the lock
            }
            database.update(second -> assertThat(second.bucket(NAME)).isNotNull());
            committed.join();
        }
    }

    @Test
    void transactionsMayEndOnOtherThreads() {
        tickNanos = 0;
        Database database = open();
        CompletableFuture<Void> committed = onceWaiting(database.beginWrite()::commit);
        database.beginWrite().close();
        committed.join();
        CompletableFuture<Void> ended = onceWaiting(database.beginRead()::close);
        database.close();
        ended.join();
    }

    @Test
    void closeHasNoLimitForOtherThreadsReadersOrIfAskedToWait() {
        tickNanos = 2 * LIMIT;
        Database database = open();
        ReadTransaction foreign = CompletableFuture.supplyAsync(database::beginRead).join();
        CompletableFuture<Void> ended = onceWaiting(foreign::close);
        database.close();
        ended.join();

        Database again = open();
        ended = onceWaiting(again.beginRead()::close);
        again.closeAfterReaders();
        ended.join();
    }
}
