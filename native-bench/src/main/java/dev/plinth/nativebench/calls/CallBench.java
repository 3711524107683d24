package dev.plinth.nativebench.calls;

import com.sun.jna.Pointer;
import dev.plinth.nativebench.measure.NativeFile;
import dev.plinth.nativebench.measure.NativeLoop;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.function.BiConsumer;

/**
 * Measures system calls with each method of making them ({@link CallWay}). In each <em>round</em>,
 * every method runs one batch of calls, so that disturbances affect all methods equally. {@code
 * getppid} is the cheapest call that really enters the kernel. {@code pread} and {@code pwrite}
 * copy 4 KiB between memory and the page cache and never wait for the device. FFM stands for {@code
 * java.lang.foreign}.
 */
public final class CallBench {
    private static final int CALLS_PER_BATCH = 2000;
    private static final int WARM_UP_ROUNDS = 30;
    private static final int BLOCK_BYTES = 4096;
    private static final int BLOCKS = 64;

    // The numbers of the system calls on x86-64, the only processor that the machine code runs on.
    private static final int SYS_GETPPID = 110;
    private static final int SYS_PREAD64 = 17;
    private static final int SYS_PWRITE64 = 18;

    private static final String NATIVE = "machine code";
    private static final String GETPPID = "getppid";
    private static final String READ = "pread 4 KiB";
    private static final String WRITE = "pwrite 4 KiB";

    /** How a call gets to the kernel, in the words of the report. */
    private record Route(String label, String remark) {}

    private static final Route FOREIGN = new Route("FFM, errno captured", "what Plinth uses");
    private static final Route JNA =
            new Route("JNA, direct mapping", "native methods bound by JNA");
    private static final Route DIRECT = new Route("FileChannel, direct buffer", "");
    private static final Route HEAP = new Route("FileChannel, heap buffer", "copies once more");

    /** Is told after each round how many rounds are done, out of all. */
    public interface Listener {
        void round(int done, int all);
    }

    private final Path file;
    private final int rounds;
    private final long seed;
    private long sink;

    /**
     * Prepares a measurement.
     *
     * @param file a scratch file, which {@link #run} creates and deletes
     * @param rounds measured batches per method
     * @param seed for the order of the methods
     */
    public CallBench(Path file, int rounds, long seed) {
        this.file = file;
        this.rounds = rounds;
        this.seed = seed;
    }

    /** Measures all calls. Returns the results sorted by operation. */
    public List<CallCost> run(Listener listener) throws IOException {
        Files.write(file, new byte[BLOCK_BYTES * BLOCKS], StandardOpenOption.CREATE_NEW);
        try (Arena arena = Arena.ofConfined();
                FileChannel channel =
                        FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE);
                NativeFile descriptor = new NativeFile(file, NativeFile.O_RDWR)) {
            List<CallWay> ways = new ArrayList<>();
            NativeLoop loop = NativeLoop.isSupported() ? new NativeLoop(CALLS_PER_BATCH) : null;
            try {
                if (loop != null) {
                    addMachineCodeWays(ways, loop, arena, descriptor.descriptor());
                }
                ways.addAll(waysWithoutIo(new ForeignCalls(arena)));
                ways.addAll(readAndWriteWays(arena, descriptor.descriptor(), channel));
                return measure(ways, listener);
            } finally {
                if (loop != null) {
                    loop.close();
                }
            }
        } finally {
            Files.deleteIfExists(file);
        }
    }

    /** The sum of all results. It keeps the compiler from removing the calls. */
    public long sink() {
        return sink;
    }

    private List<CallCost> measure(List<CallWay> ways, Listener listener) throws IOException {
        List<Integer> order = new ArrayList<>();
        double[][] samples = new double[ways.size()][rounds];
        for (int i = 0; i < ways.size(); i++) {
            order.add(i);
        }
        Random random = new Random(seed);
        int all = WARM_UP_ROUNDS + rounds;
        for (int round = 0; round < all; round++) {
            Collections.shuffle(order, random);
            for (int way : order) {
                long nanos = ways.get(way).batch().run(CALLS_PER_BATCH);
                if (round >= WARM_UP_ROUNDS) {
                    samples[way][round - WARM_UP_ROUNDS] = (double) nanos / CALLS_PER_BATCH;
                }
            }
            listener.round(round + 1, all);
        }
        List<CallCost> costs = new ArrayList<>();
        for (int i = 0; i < ways.size(); i++) {
            Arrays.sort(samples[i]);
            CallWay way = ways.get(i);
            costs.add(
                    new CallCost(
                            way.operation(),
                            way.label(),
                            way.remark(),
                            samples[i][rounds / 2],
                            samples[i][0]));
        }
        costs.sort(Comparator.comparing(CallCost::operation));
        return costs;
    }

    private void addMachineCodeWays(
            List<CallWay> ways, NativeLoop loop, Arena arena, int descriptor) {
        MemorySegment block = arena.allocate(BLOCK_BYTES, BLOCK_BYTES);
        String remark = "minimum; reads the time-stamp counter twice per call";
        BiConsumer<String, NativeLoop.Call> add =
                (operation, call) ->
                        ways.add(
                                new CallWay(
                                        operation,
                                        NATIVE,
                                        remark,
                                        count -> loop.runTotal(call, count, file)));
        add.accept(GETPPID, NativeLoop.Call.plain(SYS_GETPPID));
        add.accept(READ, blockCall(SYS_PREAD64, descriptor, block));
        add.accept(WRITE, blockCall(SYS_PWRITE64, descriptor, block));
    }

    private static NativeLoop.Call blockCall(int number, int descriptor, MemorySegment block) {
        // The four zeros are the file position, its step between calls, and two unused arguments.
        return new NativeLoop.Call(number, descriptor, block.address(), BLOCK_BYTES, 0, 0, 0, 0);
    }

    private List<CallWay> waysWithoutIo(ForeignCalls foreign) {
        JnaCalls.CLibrary library = JnaCalls.byInterface();
        return List.of(
                getppid(new Route("FFM", "plain downcall"), foreign::getppid),
                getppid(FOREIGN, foreign::getppidWithErrno),
                getppid(
                        new Route(
                                "FFM, critical",
                                "delays safepoints: never use it for calls that block"),
                        foreign::getppidCritical),
                getppid(JNA, JnaCalls::getppid),
                getppid(new Route("JNA, interface", "through a proxy"), library::getppid),
                way(
                        "clock",
                        new Route("System.nanoTime", "does not enter the kernel"),
                        System::nanoTime));
    }

    private List<CallWay> readAndWriteWays(Arena arena, int descriptor, FileChannel channel) {
        ForeignCalls foreign = new ForeignCalls(arena);
        MemorySegment block = arena.allocate(BLOCK_BYTES, BLOCK_BYTES);
        Pointer pointer = new Pointer(block.address());
        ByteBuffer direct = block.asByteBuffer();
        ByteBuffer heap = ByteBuffer.allocate(BLOCK_BYTES);
        return List.of(
                // Each call reads or writes at position 0 of the file.
                way(READ, FOREIGN, () -> foreign.pread(descriptor, block, 0)),
                way(READ, JNA, () -> JnaCalls.pread(descriptor, pointer, BLOCK_BYTES, 0)),
                way(READ, DIRECT, () -> channel.read(direct.clear(), 0)),
                way(READ, HEAP, () -> channel.read(heap.clear(), 0)),
                way(WRITE, FOREIGN, () -> foreign.pwrite(descriptor, block, 0)),
                way(WRITE, JNA, () -> JnaCalls.pwrite(descriptor, pointer, BLOCK_BYTES, 0)),
                way(WRITE, DIRECT, () -> channel.write(direct.clear(), 0)),
                way(WRITE, HEAP, () -> channel.write(heap.clear(), 0)));
    }

    private CallWay getppid(Route route, IntCall call) {
        return new CallWay(GETPPID, route.label(), route.remark(), count -> timeCalls(count, call));
    }

    private CallWay way(String operation, Route route, LongCall call) {
        return new CallWay(
                operation, route.label(), route.remark(), count -> timeLongCalls(count, call));
    }

    private interface IntCall {
        int call();
    }

    private interface LongCall {
        long call() throws IOException;
    }

    /** Makes {@code count} calls, and returns their total time in nanoseconds. */
    private long timeCalls(int count, IntCall call) {
        long sum = 0;
        long start = System.nanoTime();
        for (int i = 0; i < count; i++) {
            sum += call.call();
        }
        long nanos = System.nanoTime() - start;
        sink += sum;
        return nanos;
    }

    private long timeLongCalls(int count, LongCall call) throws IOException {
        long sum = 0;
        long start = System.nanoTime();
        for (int i = 0; i < count; i++) {
            sum += call.call();
        }
        long nanos = System.nanoTime() - start;
        sink += sum;
        return nanos;
    }
}
