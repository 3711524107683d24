package dev.plinth.keyspaces.replica;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.replica.TestHost.Watched;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.replication.maintenance.IdleShrinker;
import dev.plinth.server.testing.TestClock;
import dev.plinth.walio.WriteAheadLog;
import dev.plinth.walio.io.Disk;
import dev.plinth.walio.io.DiskFile;
import dev.plinth.walio.io.LinuxDisk;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SegmentAllocator;
import java.lang.foreign.ValueLayout;
import java.lang.management.ManagementFactory;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Counts what an idle replica costs. {@code -Dplinth.keyspaces.count} sets how many to open. */
@Timeout(120)
class FootprintTest {
    private static final int COUNT = Integer.getInteger("plinth.keyspaces.count", 32);
    private static final long KIB = 1 << 10;
    private static final long MIB = 1 << 20;

    // The fields of glibc's struct mallinfo2.
    private static final int MALLINFO_FIELDS = 10;
    private static final int MAPPED_BYTES_FIELD = 4;
    private static final int USED_BYTES_FIELD = 7;

    private final AtomicLong skippedNanos = new AtomicLong();

    /** Gets a permit for each call that one of the replicas' threads has made to the disk. */
    private final Semaphore diskCalls = new Semaphore(0);

    private volatile @Nullable Thread waiter;
    private TestHost host;

    @TempDir Path folder;

    @BeforeEach
    void start() throws Exception {
        host =
                new TestHost(
                        observed(Disk.class, new LinuxDisk()),
                        TestClock.ofNanos(() -> System.nanoTime() + skippedNanos.get()),
                        folder,
                        new ConcurrentHashMap<>());
    }

    @AfterEach
    void stop() {
        host.close();
    }

    private <T> T observed(Class<T> type, T target) {
        InvocationHandler handler =
                (_, method, arguments) -> {
                    try {
                        Object result = method.invoke(target, arguments);
                        return result instanceof DiskFile file
                                ? observed(DiskFile.class, file)
                                : result;
                    } catch (InvocationTargetException e) {
                        throw Objects.requireNonNull(e.getCause());
                    } finally {
                        if (!Thread.currentThread().equals(waiter)) {
                            diskCalls.release();
                        }
                    }
                };
        return type.cast(
                Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }

    private static Keyspace keyspace(int number) {
        return TestHost.keyspace("k" + number, 1000 + number, 0, 0);
    }

    private Watched used(int number) throws Exception {
        host.replicas.createFounderFiles(keyspace(number), 1, null);
        Watched replica = host.open(keyspace(number)).announced();
        replica.put("key", "value");
        replica.replica().opened().backend().get().forceCommit();
        return replica;
    }

    @Test
    void idleReplicaIsSmall() throws Throwable {
        used(0); // loads the classes
        long heap = heapBytes();
        long malloced = mallocedBytes();
        long threads = entries("/proc/self/task");
        for (int i = 1; i <= COUNT; i++) {
            used(i);
        }
        // The limits leave room for what the collector and the compilers keep.
        assertThat((heapBytes() - heap) / COUNT).as("heap").isLessThan(600 * KIB);
        assertThat((mallocedBytes() - malloced) / COUNT).as("native memory").isLessThan(MIB);
        // The pools start some of their threads only now.
        assertThat(entries("/proc/self/task") - threads).as("threads").isLessThan(COUNT);
        Path directory = host.replicas.directory(keyspace(1)).toRealPath();
        assertThat(diskBytes(directory)).as("disk").isLessThan(2 * MIB);
        assertThat(openFiles(directory)).as("open files").isBetween(2L, 4L);
        assertThat(Files.readAllLines(Path.of("/proc/self/maps")))
                .filteredOn(line -> line.contains(directory + "/"))
                .hasSize(1);
    }

    @Test
    void replicaThatWasBusyBecomesSmallAndKeepsItsWrites() throws Exception {
        Watched busy = used(0);
        String value = "v".repeat(100_000);
        for (int i = 0; i < 60; i++) {
            busy.put("key", value);
        }
        OpenedMember opened = busy.replica().opened();
        Path log = opened.context().dir().wal();
        assertThat(diskBytes(log)).isGreaterThan(8 * MIB);

        WriteAheadLog wal = Objects.requireNonNull(opened.wal());
        IdleShrinker shrinker = new IdleShrinker(wal, opened.consensus(), opened.backend());
        long committed = busy.member().committedIndex();
        waiter = Thread.currentThread();
        while (true) {
            var _ = diskCalls.drainPermits();
            do {
                skippedNanos.addAndGet(TimeUnit.SECONDS.toNanos(30));
            } while (wal.review() == WriteAheadLog.Load.BUSY);
            shrinker.shrinkUnlessBusy();
            wal.purge(5);
            if (diskBytes(log) <= MIB) {
                break;
            }
            diskCalls.acquire();
        }
        assertThat(opened.consensus().logMemoryBytes()).isLessThan(256 * KIB);
        assertThat(busy.member().committedIndex()).as("it needs no entry").isEqualTo(committed);

        busy.replica().close();
        Watched again = host.open(keyspace(0)).announced();
        again.put("key", "last");
        assertThat(again.revision()).isEqualTo(63);
    }

    private static long heapBytes() {
        ManagementFactory.getMemoryMXBean().gc();
        return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
    }

    /** All that the process has from malloc; 0 if its C library does not tell. */
    private static long mallocedBytes() throws Throwable {
        Linker linker = Linker.nativeLinker();
        Optional<MemorySegment> function = linker.defaultLookup().find("mallinfo2");
        if (function.isEmpty()) {
            return 0;
        }
        MemoryLayout result =
                MemoryLayout.structLayout(
                        MemoryLayout.sequenceLayout(MALLINFO_FIELDS, ValueLayout.JAVA_LONG));
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment info =
                    (MemorySegment)
                            linker.downcallHandle(function.get(), FunctionDescriptor.of(result))
                                    .invokeExact((SegmentAllocator) arena);
            return info.getAtIndex(ValueLayout.JAVA_LONG, MAPPED_BYTES_FIELD)
                    + info.getAtIndex(ValueLayout.JAVA_LONG, USED_BYTES_FIELD);
        }
    }

    private static long entries(String directory) throws IOException {
        try (Stream<Path> all = Files.list(Path.of(directory))) {
            return all.count();
        }
    }

    private static long openFiles(Path directory) throws IOException {
        try (Stream<Path> all = Files.list(Path.of("/proc/self/fd"))) {
            return all.filter(link -> leadsInto(link, directory)).count();
        }
    }

    private static boolean leadsInto(Path link, Path directory) {
        try {
            return Files.readSymbolicLink(link).startsWith(directory);
        } catch (IOException _) {
            return false; // It was closed meanwhile.
        }
    }

    /** Files may vanish meanwhile, and then count as empty. */
    private static long diskBytes(Path path) {
        String[] names = path.toFile().list();
        return names == null
                ? path.toFile().length()
                : Stream.of(names).mapToLong(name -> diskBytes(path.resolve(name))).sum();
    }
}
