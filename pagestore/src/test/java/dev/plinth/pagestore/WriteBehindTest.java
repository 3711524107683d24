package dev.plinth.pagestore;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.pagestore.options.Durability;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.sim.SimulatedDisk;
import java.io.IOException;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Pages go to the device in small pieces before their checkpoint. */
class WriteBehindTest {
    private static final Path FOLDER = Path.of("/data");
    private static final byte[] NAME = "b".getBytes(US_ASCII);
    private static final long PIECE = 128 << 10;

    /** The length of each range whose writing was waited for. */
    private final List<Long> written = new ArrayList<>();

    /** The length of each call that wrote to the page cache. */
    private final List<Long> cached = new ArrayList<>();

    private boolean isFailing;
    private final Database database = open();

    private Database open() {
        SimulatedDisk disk = new SimulatedDisk();
        disk.makeDurableDirectory(FOLDER);
        return Database.open(
                watched(Disk.class, disk),
                FOLDER.resolve("db"),
                Options.etcd()
                        .withInitialMapBytes(16 << 20)
                        .withDurability(Durability.AT_CHECKPOINT)
                        .withPopulate(false));
    }

    private <T> T watched(Class<T> type, T target) {
        InvocationHandler handler =
                (_, method, arguments) -> {
                    if (method.getName().equals("awaitWriteback")) {
                        if (isFailing) {
                            throw new IOException("bad sector");
                        }
                        written.add((Long) arguments[1]);
                    }
                    if (method.getName().startsWith("pwrite")) {
                        cached.add(bytesOf(arguments[0]));
                    }
                    try {
                        Object result = method.invoke(target, arguments);
                        return result instanceof DiskFile file
                                ? watched(DiskFile.class, file)
                                : result;
                    } catch (InvocationTargetException e) {
                        throw e.getCause();
                    }
                };
        return type.cast(
                Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }

    private static long bytesOf(Object source) {
        return source instanceof List<?> sources
                ? sources.stream().mapToLong(WriteBehindTest::bytesOf).sum()
                : ((MemorySegment) source).byteSize();
    }

    private void put(long bytes) {
        database.update(write ->
                write.createBucketIfMissing(NAME).put(NAME, new byte[Math.toIntExact(bytes)]));
    }

    @AfterEach
    void close() {
        database.close();
    }

    @Test
    void fewPagesWaitForTheCheckpoint() {
        put(PIECE);
        assertThat(database.writeBehind()).isFalse();
        assertThat(written).isEmpty();
    }

    @Test
    void manyPagesAreWrittenOnePieceAtATime() {
        put(10 * PIECE);
        for (int piece = 1; piece <= 9; piece++) {
            assertThat(database.writeBehind()).isTrue();
            assertThat(written).hasSize(piece).containsOnly(PIECE);
        }
        assertThat(database.writeBehind()).isFalse();
        assertThat(database.checkpoint().advanced()).isTrue();
    }

    /** Linux would write back the bytes of a longer call all at once. */
    @Test
    void noCallPutsMoreThanAPieceIntoThePageCache() {
        byte[] value = new byte[Math.toIntExact(10 * PIECE + 77)];
        new Random(1).nextBytes(value);
        cached.clear();
        database.update(write -> write.createBucketIfMissing(NAME).put(NAME, value));
        assertThat(cached).hasSizeBetween(11, 13).allMatch(bytes -> bytes <= PIECE);
        try (ReadTransaction read = database.beginRead()) {
            MemorySegment stored = requireNonNull(requireNonNull(read.bucket(NAME)).get(NAME));
            assertThat(stored.toArray(ValueLayout.JAVA_BYTE)).isEqualTo(value);
        }
    }

    @Test
    void checkpointLeavesNothingToWrite() {
        put(10 * PIECE);
        database.checkpoint();
        assertThat(database.writeBehind()).isFalse();
    }

    /** The kernel has reported the error to us, so the checkpoint's sync would succeed. */
    @Test
    void noCheckpointFollowsAFailedWrite() {
        put(10 * PIECE);
        isFailing = true;
        assertThatThrownBy(database::writeBehind).isInstanceOf(DatabaseException.Failed.class);
        isFailing = false;
        assertThatThrownBy(database::checkpoint)
                .isInstanceOf(DatabaseException.Failed.class)
                .hasRootCauseMessage("bad sector");
        assertThatThrownBy(database::close).hasMessageContaining("lost the commits");
    }
}
