package dev.plinth.pagestore;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.Errno;
import dev.plinth.walio.io.sim.CallKind;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CommitInStepsTest {
    private static final Path FILE = Path.of("/data/db");
    private static final Options OPTIONS =
            Options.etcd().withDurability(Durability.AT_CHECKPOINT).withInitialMapBytes(1 << 20);
    private static final byte[] FIRST = {1};
    private static final byte[] SECOND = {2};

    private final SimulatedDisk disk = new SimulatedDisk();

    @Test
    void aCheckpointBetweenTwoStepsWaitsForTheLast() throws Exception {
        try (Database database = open()) {
            FutureTask<Checkpoint> checkpoint = new FutureTask<>(database::checkpoint);
            Thread thread = new Thread(checkpoint);
            database.commitInSteps(() -> {
                database.update(write -> write.createBucket(FIRST));
                startUntilItWaits(thread);
                database.update(write -> write.createBucket(SECOND));
            });
            thread.join();

            assertThat(checkpoint.state()).isEqualTo(Future.State.SUCCESS);
            try (ReadTransaction durable = database.beginDurableRead()) {
                assertThat(durable.bucket(SECOND)).isNotNull();
            }
        }
    }

    @Test
    void aCheckpointThatWaitsForFailingStepsSavesNoneOfThem() throws Exception {
        try (Database database = open()) {
            FutureTask<Checkpoint> checkpoint = new FutureTask<>(database::checkpoint);
            Thread thread = new Thread(checkpoint);
            Runnable steps =
                    () -> {
                        database.update(write -> write.createBucket(FIRST));
                        startUntilItWaits(thread);
                        throw new DatabaseException.Full();
                    };
            assertThatThrownBy(() -> database.commitInSteps(steps))
                    .isInstanceOf(DatabaseException.Full.class);
            assertThat(checkpoint.get().advanced()).isTrue();
            try (ReadTransaction durable = database.beginDurableRead()) {
                assertThat(durable.bucket(FIRST)).isNull();
            }
        }
    }

    @Test
    void stepsAreNotUndoneTogetherWithTheCommitOfAnotherThread() throws Exception {
        assertThat(checkpointDuringStepsThatThrow(new DatabaseException.Full()))
                .isInstanceOf(DatabaseException.Failed.class);
    }

    @Test
    void damageThatEndsSuchStepsRemainsTheReason() throws Exception {
        RuntimeException damage = new DatabaseException.Corrupted(FILE, 7, "wrong checksum");
        assertThat(checkpointDuringStepsThatThrow(damage)).isSameAs(damage);
    }

    @Test
    void stepsThatThrowBeforeTheirFirstCommitLeaveTheDatabaseUsable() {
        try (Database database = open()) {
            Runnable steps = () -> database.update(write -> write.deleteBucket(FIRST));
            assertThatThrownBy(() -> database.commitInSteps(steps))
                    .isInstanceOf(DatabaseException.BucketNotFound.class);
            database.update(write -> write.createBucket(FIRST));
            assertThat(database.checkpoint().advanced()).isTrue();
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void closeSavesTheCommitsBeforeStepsThatStayUnlessASyncHasFailed(boolean failsSync) {
        Database database = open();
        database.update(write -> write.createBucket(FIRST).put(FIRST, new byte[5000]));
        Runnable steps =
                () -> {
                    // These would reuse the pages of the first commit.
                    for (int i = 0; i < 5; i++) {
                        database.update(write ->
                                write.createBucketIfMissing(FIRST).put(FIRST, new byte[6000]));
                    }
                    commitOnAnotherThread(database);
                    if (failsSync) {
                        disk.faults().fail(CallKind.SYNC, 1, Errno.EIO);
                        database.sync();
                    }
                    throw new DatabaseException.Full();
                };
        assertThatThrownBy(() -> database.commitInSteps(steps))
                .isInstanceOf(DatabaseException.class);
        assertThatThrownBy(database::close).hasMessageContaining("lost the commits");

        try (Database again = Database.openWithChecksums(disk.crash(1), FILE, OPTIONS);
                ReadTransaction read = again.beginRead()) {
            if (failsSync) {
                assertThat(read.bucket(FIRST)).isNull();
            } else {
                assertThat(requireNonNull(read.bucket(FIRST)).getBytes(FIRST)).hasSize(5000);
                assertThat(again.hasFoundChecksums()).isTrue();
                again.requireChecksums();
            }
        }
    }

    @Test
    void syncBetweenTwoStepsMakesNoHalfDurable() {
        try (Database database = open()) {
            database.commitInSteps(() -> {
                database.update(write -> write.createBucket(FIRST));
                database.sync();
                try (ReadTransaction durable = database.beginDurableRead()) {
                    assertThat(durable.bucket(FIRST)).isNull();
                }
            });
        }
    }

    /** Returns what the checkpoint has thrown. */
    private Throwable checkpointDuringStepsThatThrow(RuntimeException error) throws Exception {
        FutureTask<Checkpoint> checkpoint;
        try (Database database = open()) {
            checkpoint = new FutureTask<>(database::checkpoint);
            Thread thread = new Thread(checkpoint);
            Runnable steps =
                    () -> {
                        database.update(write -> write.createBucket(FIRST));
                        commitOnAnotherThread(database);
                        startUntilItWaits(thread);
                        throw error;
                    };
            assertThatThrownBy(() -> database.commitInSteps(steps)).isSameAs(error);
            thread.join();
            assertThatThrownBy(database::close).hasSameClassAs(checkpoint.exceptionNow());
        }
        try (Database database = open();
                ReadTransaction read = database.beginRead()) {
            assertThat(read.bucket(FIRST)).isNull();
        }
        return checkpoint.exceptionNow();
    }

    private static void commitOnAnotherThread(Database database) {
        CompletableFuture.runAsync(
                        () -> database.update(write -> write.createBucket(SECOND)),
                        task -> new Thread(task).start())
                .join();
    }

    private static void startUntilItWaits(Thread thread) {
        thread.start();
        while (thread.isAlive() && thread.getState() != Thread.State.WAITING) {
            Thread.onSpinWait();
        }
    }

    private Database open() {
        if (!disk.exists(FILE)) {
            disk.makeDurableDirectory(Path.of("/data"));
        }
        return Database.openWithChecksums(disk, FILE, OPTIONS);
    }
}
