package dev.plinth.pagestore.file;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.pagestore.Bucket;
import dev.plinth.pagestore.ByteView;
import dev.plinth.pagestore.Cursor;
import dev.plinth.pagestore.Database;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.Transaction;
import dev.plinth.pagestore.options.Options;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.LinuxDisk;
import dev.plinth.walio.io.Mapping;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Closing a shared arena takes as long as thirty gets, so a transaction must avoid having one. */
class ArenaUseTest {
    private static final byte[] KEY = {1};

    private final AtomicInteger sharedArenas = new AtomicInteger();

    @Test
    void onlyASegmentOutsideOfViewNeedsASharedArena(@TempDir Path folder) {
        Disk disk = counting(Disk.class, new LinuxDisk());
        try (Database database = Database.open(disk, folder.resolve("db"), Options.defaults())) {
            database.update(transaction -> transaction.createBucket(KEY).put(KEY, KEY));
            database.update(transaction -> readCopies(transaction).put(KEY, KEY));
            database.view(transaction -> readCopies(transaction).get(KEY));
            MemorySegment value;
            try (ReadTransaction transaction = database.beginRead()) {
                Bucket bucket = readCopies(transaction);
                assertThat(sharedArenas).hasValue(0);

                value = Objects.requireNonNull(bucket.get(KEY));
                assertThat(CompletableFuture.supplyAsync(() -> firstByte(value)).join()).isOne();
                assertThat(bucket.get(KEY)).isNotNull();
                assertThat(sharedArenas).hasValue(1);
            }
            assertThatThrownBy(() -> firstByte(value)).isInstanceOf(IllegalStateException.class);
        }
    }

    @Test
    void viewEndsWhateverOtherThreadsHaveDoneWithIt(@TempDir Path folder) {
        try (Database database = Database.open(folder.resolve("db"))) {
            database.update(transaction -> transaction.createBucket(KEY).put(KEY, KEY));
            MemorySegment foreign =
                    database.view(transaction ->
                            CompletableFuture.supplyAsync(() -> segment(transaction)).join());
            assertThatThrownBy(() -> firstByte(foreign)).isInstanceOf(IllegalStateException.class);

            MemorySegment own =
                    database.view(transaction -> {
                        MemorySegment value = segment(transaction);
                        assertThatThrownBy(CompletableFuture.runAsync(transaction::close)::join)
                                .hasCauseInstanceOf(WrongThreadException.class);
                        return value;
                    });
            assertThatThrownBy(() -> firstByte(own)).isInstanceOf(IllegalStateException.class);
        }
    }

    private static MemorySegment segment(Transaction transaction) {
        return Objects.requireNonNull(readCopies(transaction).get(KEY));
    }

    private static int firstByte(MemorySegment segment) {
        return segment.get(ValueLayout.JAVA_BYTE, 0);
    }

    private static Bucket readCopies(Transaction transaction) {
        Bucket bucket = Objects.requireNonNull(transaction.bucket(KEY));
        assertThat(bucket.getBytes(KEY)).isEqualTo(KEY);
        assertThat(bucket.get(KEY, new ByteView())).isTrue();
        Cursor cursor = bucket.cursor();
        assertThat(cursor.first()).isTrue();
        assertThat(cursor.valueBytes()).isEqualTo(cursor.keyBytes());
        return bucket;
    }

    /** Wraps a disk, its files and their mappings, to see the arenas that the mappings get. */
    private <T> T counting(Class<T> type, T real) {
        InvocationHandler handler =
                (_, method, arguments) -> {
                    if (arguments != null
                            && arguments[0] instanceof Arena arena
                            && arena.allocate(1).isAccessibleBy(new Thread(() -> {}))) {
                        sharedArenas.incrementAndGet();
                    }
                    try {
                        return switch (method.invoke(real, arguments)) {
                            case DiskFile file -> counting(DiskFile.class, file);
                            case Mapping mapping -> counting(Mapping.class, mapping);
                            case Object other -> other;
                            case null -> null;
                        };
                    } catch (InvocationTargetException e) {
                        throw Objects.requireNonNull(e.getCause());
                    }
                };
        return type.cast(
                Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }
}
