package dev.plinth.nativebench.measure;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import dev.plinth.walio.io.PosixException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.nio.file.Path;
import java.util.HexFormat;

/**
 * Repeats a system call in machine code, to show its cost without Java. The loop times each call
 * itself, by reading the processor's time-stamp counter before and after it. Its figures are the
 * baseline for those from Java.
 *
 * <p>Works only on x86-64 (see {@link #isSupported}), and only if the kernel allows executable
 * memory. The code has 116 bytes and follows the C calling convention {@code long loop(ticks,
 * count, number, args)}:
 *
 * <pre>
 *        push  rbx, rbp, r12, r13, r14
 *        rbx = ticks; rbp = count; r12 = number; r13 = args; r14 = 0
 *   next: if r14 >= count: goto done
 *        ticks[0] = rdtsc
 *        rdi, rsi, rdx, r10, r8, r9 = args[0..5]
 *        rax = number; syscall
 *        if rax &lt; 0: goto out                  ; returns the negative error number
 *        ticks[1] = rdtsc
 *        args[3] += args[6]                     ; advances the position by the stride
 *        ticks += 2; r14 += 1; goto next
 *   done: rax = r14
 *   out:  pop all; ret
 * </pre>
 *
 * <p>Not thread-safe.
 */
public final class NativeLoop implements AutoCloseable {
    private static final HexFormat HEX = HexFormat.of();

    private static final byte[] CODE =
            HEX.parseHex(
                    "53554154415541564889fb4889f54989d44989cd4531f6" // push, take arguments
                            + "4939ee7d4c" // next
                            + "0f3148c1e2204809d0488903" // ticks[0]
                            + "498b7d00498b7508498b55104d8b55184d8b45204d8b4d28" // arguments
                            + "4c89e00f054885c07821" // syscall
                            + "0f3148c1e2204809d048894308" // ticks[1]
                            + "498b453049014518" // position
                            + "4883c31049ffc6ebaf" // go on
                            + "4c89f0415e415d415c5d5bc3"); // done, out

    private static final int PAGE_BYTES = 4096;
    private static final int PROT_READ = 1;
    private static final int PROT_WRITE = 2;
    private static final int PROT_EXEC = 4;
    private static final int MAP_PRIVATE_ANONYMOUS = 0x22;

    /** The length of {@code args}: six arguments and the stride. */
    private static final int ARGUMENTS = 7;

    private static final int SYS_GETPPID = 110;
    private static final long CALIBRATION_NANOS = 100_000_000;

    private final Arena arena = Arena.ofShared();
    private final long codeAddress;
    private final MethodHandle loop;
    private final MethodHandle munmap;
    private final MemorySegment ticks;
    private final MemorySegment arguments;
    private final int countMax;
    private final double nanosPerTick;

    /**
     * Installs the machine code and calibrates the counter.
     *
     * @param countMax maximum number of calls per run
     * @throws UnsupportedOperationException if this machine does not support it
     */
    public NativeLoop(int countMax) {
        if (!isSupported()) {
            throw new UnsupportedOperationException("the native loop is written for x86-64 only");
        }
        this.countMax = countMax;
        Linker linker = Linker.nativeLinker();
        MethodHandle mmap =
                function(
                        linker,
                        "mmap",
                        FunctionDescriptor.of(
                                JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_INT, JAVA_INT, JAVA_INT,
                                JAVA_LONG));
        MethodHandle mprotect =
                function(
                        linker,
                        "mprotect",
                        FunctionDescriptor.of(JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_INT));
        munmap = function(linker, "munmap", FunctionDescriptor.of(JAVA_INT, JAVA_LONG, JAVA_LONG));
        codeAddress = install(mmap, mprotect);
        loop =
                linker.downcallHandle(
                        MemorySegment.ofAddress(codeAddress),
                        FunctionDescriptor.of(JAVA_LONG, ADDRESS, JAVA_LONG, JAVA_LONG, ADDRESS));
        // The loop stores two readings of the counter per call. Both arrays are aligned to a cache
        // line of 64 bytes.
        ticks = arena.allocate((long) countMax * 2 * Long.BYTES, 64);
        arguments = arena.allocate((long) ARGUMENTS * Long.BYTES, 64);
        nanosPerTick = measureNanosPerTick();
    }

    /** Whether the processor can run the machine code. */
    public static boolean isSupported() {
        return System.getProperty("os.arch").equals("amd64");
    }

    private static MethodHandle function(
            Linker linker, String name, FunctionDescriptor descriptor) {
        return linker.downcallHandle(linker.defaultLookup().find(name).orElseThrow(), descriptor);
    }

    /** Copies the code to a new executable page, and returns its address. */
    private static long install(MethodHandle mmap, MethodHandle mprotect) {
        try {
            // An anonymous mapping: any address, no descriptor (-1), no offset.
            long address =
                    (long)
                            mmap.invokeExact(
                                    0L,
                                    (long) PAGE_BYTES,
                                    PROT_READ | PROT_WRITE,
                                    MAP_PRIVATE_ANONYMOUS,
                                    -1,
                                    0L);
            if (address == -1) {
                throw new UnsupportedOperationException("no memory for the native loop");
            }
            MemorySegment.ofAddress(address)
                    .reinterpret(PAGE_BYTES)
                    .copyFrom(MemorySegment.ofArray(CODE));
            int result =
                    (int) mprotect.invokeExact(address, (long) PAGE_BYTES, PROT_READ | PROT_EXEC);
            if (result != 0) {
                throw new UnsupportedOperationException(
                        "the kernel does not allow executable memory");
            }
            return address;
        } catch (RuntimeException e) {
            throw e;
        } catch (Throwable e) {
            throw new IllegalStateException(e);
        }
    }

    /**
     * A system call with its number and its six arguments, {@code a0} to {@code a5}. After each
     * call, the loop adds {@code stride} to {@code a3}, which is the file position of reads and
     * writes.
     */
    public record Call(
            int number, long a0, long a1, long a2, long a3, long stride, long a4, long a5) {
        public static Call withoutArguments(int number) {
            return new Call(number, 0, 0, 0, 0, 0, 0, 0);
        }
    }

    /**
     * Runs the loop.
     *
     * @param path for error messages
     * @return the duration of each of the {@code count} calls, in nanoseconds
     */
    public long[] measureEachCall(Call call, int count, Path path) throws PosixException {
        if (count > countMax) {
            throw new IllegalArgumentException(count + " calls, at most " + countMax);
        }
        invoke(call, count, path);
        long[] nanos = new long[count];
        for (int i = 0; i < count; i++) {
            nanos[i] = Math.round((tick(2 * i + 1) - tick(2 * i)) * nanosPerTick);
        }
        return nanos;
    }

    /**
     * Runs the loop and measures only the total time.
     *
     * @return nanoseconds for all calls together, including the time measurement inside the loop
     */
    public long measureTotalNanos(Call call, int count, Path path) throws PosixException {
        if (count > countMax) {
            throw new IllegalArgumentException(count + " calls, at most " + countMax);
        }
        long start = System.nanoTime();
        invoke(call, count, path);
        return System.nanoTime() - start;
    }

    private long tick(int index) {
        return ticks.getAtIndex(JAVA_LONG, index);
    }

    private void invoke(Call call, int count, Path path) throws PosixException {
        long[] values = {call.a0, call.a1, call.a2, call.a3, call.a4, call.a5, call.stride};
        MemorySegment.copy(values, 0, arguments, JAVA_LONG, 0, ARGUMENTS);
        long result;
        try {
            result = (long) loop.invokeExact(ticks, (long) count, (long) call.number, arguments);
        } catch (Throwable e) {
            throw new IllegalStateException(e);
        }
        if (result < 0) {
            throw new PosixException("system call " + call.number, path, (int) -result);
        }
    }

    /**
     * Returns the nanoseconds per tick, by comparing the counter with the clock for a tenth of a
     * second.
     */
    private double measureNanosPerTick() {
        long startTick = tickNow();
        long start = System.nanoTime();
        long end = start;
        while (end - start < CALIBRATION_NANOS) {
            end = System.nanoTime();
        }
        return (double) (end - start) / (tickNow() - startTick);
    }

    /**
     * Reads the time-stamp counter. Java cannot do that, so this runs the loop for one cheap call.
     */
    private long tickNow() {
        try {
            invoke(Call.withoutArguments(SYS_GETPPID), 1, Path.of("getppid"));
        } catch (PosixException e) {
            throw new IllegalStateException("getppid cannot fail", e);
        }
        return tick(1);
    }

    @Override
    public void close() {
        try {
            int result = (int) munmap.invokeExact(codeAddress, (long) PAGE_BYTES);
            if (result != 0) {
                throw new IllegalStateException("munmap: " + result);
            }
        } catch (RuntimeException e) {
            throw e;
        } catch (Throwable e) {
            throw new IllegalStateException(e);
        }
        arena.close();
    }
}
