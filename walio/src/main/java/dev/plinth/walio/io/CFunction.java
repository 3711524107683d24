package dev.plinth.walio.io;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.lang.invoke.MethodHandle;
import java.util.Optional;

/**
 * A function of the C library that takes up to seven integers or pointers, and returns an integer
 * or a pointer.
 *
 * <p>All such functions share one method handle. The linker generates and compiles about a dozen
 * classes for each signature, at every start. One signature is enough on Linux for x86-64 and
 * AArch64: an argument takes a whole register or stack slot whatever its type, a function ignores
 * further arguments, and it does not mind being called as if it were variadic. The upper half of
 * the result is undefined if the function returns an {@code int}, so callers must cast it.
 *
 * <p>The linker captures errno for every call, because the JVM may change the thread's errno
 * between two Java calls. We never use {@code Linker.Option.critical}: nearly all of these calls
 * may block, and a blocked critical call stops the whole JVM at the next safepoint.
 *
 * <p>A call allocates nothing. Any thread may make one, but a virtual thread blocks its carrier
 * thread meanwhile.
 *
 * @param address where the function's code starts
 */
record CFunction(MemorySegment address) {
    /**
     * Whether the processor is arm64. This field comes first, so that the class fails to load on an
     * unsupported processor before any function is called.
     */
    static final boolean AARCH64 = isArm(System.getProperty("os.arch"));

    private static final SymbolLookup LIBC = Linker.nativeLinker().defaultLookup();

    /**
     * The handle for all functions. Its last argument is the memory that the pointers refer to. The
     * function ignores it, but the linker checks it and keeps it alive during the call.
     */
    private static final MethodHandle CALL =
            Linker.nativeLinker()
                    .downcallHandle(
                            FunctionDescriptor.of(
                                    JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG,
                                    JAVA_LONG, JAVA_LONG, JAVA_LONG, ADDRESS),
                            Linker.Option.captureCallState("errno"),
                            Linker.Option.firstVariadicArg(1));

    /** Where the linker stores errno: one int per thread. */
    private static final ThreadLocal<MemorySegment> CAPTURE =
            ThreadLocal.withInitial(
                    () -> Arena.ofAuto().allocate(Linker.Option.captureStateLayout()));

    /**
     * Returns true for arm64, and false for x86-64.
     *
     * @throws UnsupportedOperationException for any other processor, whose system calls have other
     *     numbers
     */
    static boolean isArm(String processor) {
        return switch (processor) {
            case "aarch64" -> true;
            case "amd64", "x86_64" -> false;
            default ->
                    throw new UnsupportedOperationException(
                            "Plinth runs only on x86-64 and arm64, but this processor is "
                                    + processor);
        };
    }

    /** Finds a function that every C library has. */
    static CFunction named(String name) {
        return find(name)
                .orElseThrow(
                        () -> new UnsatisfiedLinkError("the C library has no function " + name));
    }

    static Optional<CFunction> find(String name) {
        return LIBC.find(name).map(CFunction::new);
    }

    /** The errno of the calling thread's last failed call. */
    static int errno() {
        return CAPTURE.get().get(JAVA_INT, 0);
    }

    /** Acts like a call that a sandbox has refused: sets errno to EPERM, and returns -1. */
    static int failWithEperm() {
        CAPTURE.get().set(JAVA_INT, 0, Errno.EPERM.number());
        return -1;
    }

    /** Calls a function whose arguments do not point into an arena. Pass 0 for unused arguments. */
    long call(long a, long b, long c, long d) {
        return callWithMemory(MemorySegment.NULL, a, b, c, d, 0, 0, 0);
    }

    /** Calls a function with up to four arguments, some of which point into {@code memory}. */
    long callWithMemory(MemorySegment memory, long a, long b, long c, long d) {
        return callWithMemory(memory, a, b, c, d, 0, 0, 0);
    }

    /**
     * Calls a function with pointers among its arguments.
     *
     * @param memory what they point to; if they point to several segments, these must be from one
     *     arena. The linker checks that it is native memory which this thread may use, and nobody
     *     can close its arena during the call.
     */
    long callWithMemory(
            MemorySegment memory, long a, long b, long c, long d, long e, long f, long g) {
        try {
            return (long) CALL.invokeExact(address, CAPTURE.get(), a, b, c, d, e, f, g, memory);
        } catch (RuntimeException | Error rejected) {
            throw rejected;
        } catch (Throwable impossible) {
            throw new IllegalStateException(impossible);
        }
    }
}
