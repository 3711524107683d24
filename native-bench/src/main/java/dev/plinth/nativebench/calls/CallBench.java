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
 * Compares the cost of system calls through different mechanisms, such as JNA and FFM ({@code
 * java.lang.foreign}). A <em>way</em> ({@link CallMechanism}) is one operation through one
 * mechanism. In each <em>round</em>, every way runs one batch of calls, so that disturbances affect
 * all ways equally. {@code getppid} is the cheapest call that really enters the kernel. {@code
 * pread} and {@code pwrite} copy 4 KiB between memory and the page cache and never wait for the
 * device.
 */
public final class CallBench {
    private static final int CALLS_PER_BATCH = 2000;
    private static final int WARM_UP_ROUNDS = 30;
    private static final int BLOCK_BYTES = 4096;
    private static final int BLOCKS = 64;

    // The numbers of the system calls on x86-64. They are for the baseline, a loop of machine code
    // (NativeLoop) that runs only on that processor.
    private static final int SYS_GETPPID = 110;
    private static final int SYS_PREAD64 = 17;
    private static final int SYS_PWRITE64 = 18;

    private static final String MACHINE_CODE = "machine code";
    private static final String GETPPID = "getppid";
    private static final String READ = "pread 4 KiB";
    private static final String WRITE = "pwrite 4 KiB";

    /** How a call gets to the kernel, in the words of the report. */
    private record Mechanism(String label, String remark) {}

    private static final Mechanism FOREIGN =
            new Mechanism("FFM, errno captured", "what Plinth uses");
    private static final Mechanism JNA =
            new Mechanism("JNA, direct mapping", "native methods bound by JNA");
    private static final Mechanism DIRECT_BUFFER = new Mechanism("FileChannel, direct buffer", "");
    private static final Mechanism HEAP_BUFFER =
            new Mechanism("FileChannel, heap buffer", "copies once more");

    /** Receives the progress after each round. */
    public interface Listener {
        void roundFinished(int done, int total);
    }

    private final Path file;
    private final int rounds;
    private final long seed;
    private long sink;

    /**
     * Prepares a measurement.
     *
     * @param file a scratch file, which {@link #run} creates and deletes
     * @param rounds measured batches for each way of calling
     * @param seed for the order of the ways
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
                NativeFile nativeFile = new NativeFile(file, NativeFile.O_RDWR)) {
            List<CallMechanism> ways = new ArrayList<>();
            NativeLoop loop = NativeLoop.isSupported() ? new NativeLoop(CALLS_PER_BATCH) : null;
            try {
                if (loop != null) {
                    addMachineCodeWays(ways, loop, arena, nativeFile.descriptor());
                }
                ways.addAll(waysWithoutIo(new ForeignCalls(arena)));
                ways.addAll(readAndWriteWays(arena, nativeFile.descriptor(), channel));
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

    private List<CallCost> measure(List<CallMechanism> ways, Listener listener) throws IOException {
        List<Integer> order = new ArrayList<>();
        double[][] samples = new double[ways.size()][rounds];
        for (int i = 0; i < ways.size(); i++) {
            order.add(i);
        }
        Random random = new Random(seed);
        int totalRounds = WARM_UP_ROUNDS + rounds;
        for (int round = 0; round < totalRounds; round++) {
            Collections.shuffle(order, random);
            for (int way : order) {
                long nanos = ways.get(way).batch().run(CALLS_PER_BATCH);
                if (round >= WARM_UP_ROUNDS) {
                    samples[way][round - WARM_UP_ROUNDS] = (double) nanos / CALLS_PER_BATCH;
                }
            }
            listener.roundFinished(round + 1, totalRounds);
        }
        List<CallCost> costs = new ArrayList<>();
        for (int i = 0; i < ways.size(); i++) {
            Arrays.sort(samples[i]);
            CallMechanism way = ways.get(i);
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
            List<CallMechanism> ways, NativeLoop loop, Arena arena, int descriptor) {
        MemorySegment block = arena.allocate(BLOCK_BYTES, BLOCK_BYTES);
        String remark = "minimum; reads the time-stamp counter twice per call";
        BiConsumer<String, NativeLoop.Call> add =
                (operation, call) ->
                        ways.add(
                                new CallMechanism(
                                        operation,
                                        MACHINE_CODE,
                                        remark,
                                        count -> loop.measureTotalNanos(call, count, file)));
        add.accept(GETPPID, NativeLoop.Call.withoutArguments(SYS_GETPPID));
        add.accept(READ, blockCall(SYS_PREAD64, descriptor, block));
        add.accept(WRITE, blockCall(SYS_PWRITE64, descriptor, block));
    }

    private static NativeLoop.Call blockCall(int number, int descriptor, MemorySegment block) {
        // The four zeros are the file position, its step between calls, and two unused arguments.
        return new NativeLoop.Call(number, descriptor, block.address(), BLOCK_BYTES, 0, 0, 0, 0);
    }

    private List<CallMechanism> waysWithoutIo(ForeignCalls foreign) {
        JnaCalls.CLibrary library = JnaCalls.byInterface();
        return List.of(
                getppidWay(new Mechanism("FFM", "plain downcall"), foreign::getppid),
                getppidWay(FOREIGN, foreign::getppidWithErrno),
                getppidWay(
                        new Mechanism(
                                "FFM, critical",
                                "delays safepoints: never use it for calls that block"),
                        foreign::getppidCritical),
                getppidWay(JNA, JnaCalls::getppid),
                getppidWay(new Mechanism("JNA, interface", "through a proxy"), library::getppid),
                way(
                        "clock",
                        new Mechanism("System.nanoTime", "does not enter the kernel"),
                        System::nanoTime));
    }

    private List<CallMechanism> readAndWriteWays(Arena arena, int descriptor, FileChannel channel) {
        ForeignCalls foreign = new ForeignCalls(arena);
        MemorySegment block = arena.allocate(BLOCK_BYTES, BLOCK_BYTES);
        Pointer pointer = new Pointer(block.address());
        ByteBuffer direct = block.asByteBuffer();
        ByteBuffer heap = ByteBuffer.allocate(BLOCK_BYTES);
        return List.of(
                // Each call reads or writes at position 0 of the file.
                way(READ, FOREIGN, () -> foreign.pread(descriptor, block, 0)),
                way(READ, JNA, () -> JnaCalls.pread(descriptor, pointer, BLOCK_BYTES, 0)),
                way(READ, DIRECT_BUFFER, () -> channel.read(direct.clear(), 0)),
                way(READ, HEAP_BUFFER, () -> channel.read(heap.clear(), 0)),
                way(WRITE, FOREIGN, () -> foreign.pwrite(descriptor, block, 0)),
                way(WRITE, JNA, () -> JnaCalls.pwrite(descriptor, pointer, BLOCK_BYTES, 0)),
                way(WRITE, DIRECT_BUFFER, () -> channel.write(direct.clear(), 0)),
                way(WRITE, HEAP_BUFFER, () -> channel.write(heap.clear(), 0)));
    }

    private CallMechanism getppidWay(Mechanism mechanism, IntCall call) {
        return new CallMechanism(
                GETPPID, mechanism.label(), mechanism.remark(), count -> timeIntCalls(count, call));
    }

    private CallMechanism way(String operation, Mechanism mechanism, LongCall call) {
        return new CallMechanism(
                operation,
                mechanism.label(),
                mechanism.remark(),
                count -> timeLongCalls(count, call));
    }

    private interface IntCall {
        int call();
    }

    private interface LongCall {
        long call() throws IOException;
    }

    /** Makes {@code count} calls, and returns their total time in nanoseconds. */
    private long timeIntCalls(int count, IntCall call) {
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
