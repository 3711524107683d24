package dev.plinth.nativebench.calls;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;

/**
 * The system calls that {@link CallBench} makes through {@code java.lang.foreign}, with different
 * linker options. The handles are static and final so that the compiler can inline them.
 */
final class ForeignCalls {
    private static final Linker LINKER = Linker.nativeLinker();
    private static final FunctionDescriptor NOTHING_TO_INT = FunctionDescriptor.of(JAVA_INT);
    private static final FunctionDescriptor READ_OR_WRITE =
            FunctionDescriptor.of(JAVA_LONG, JAVA_INT, ADDRESS, JAVA_LONG, JAVA_LONG);
    private static final Linker.Option ERRNO = Linker.Option.captureCallState("errno");

    private static final MethodHandle GETPPID = handle("getppid", NOTHING_TO_INT);
    private static final MethodHandle GETPPID_CRITICAL =
            handle("getppid", NOTHING_TO_INT, Linker.Option.critical(/* allowHeapAccess= */ false));
    private static final MethodHandle GETPPID_ERRNO = handle("getppid", NOTHING_TO_INT, ERRNO);
    private static final MethodHandle PREAD = handle("pread", READ_OR_WRITE, ERRNO);
    private static final MethodHandle PWRITE = handle("pwrite", READ_OR_WRITE, ERRNO);

    /** Receives errno after each call. */
    private final MemorySegment errnoBuffer;

    ForeignCalls(Arena arena) {
        errnoBuffer = arena.allocate(Linker.Option.captureStateLayout());
    }

    private static MethodHandle handle(
            String name, FunctionDescriptor descriptor, Linker.Option... options) {
        return LINKER.downcallHandle(
                LINKER.defaultLookup().find(name).orElseThrow(), descriptor, options);
    }

    int getppid() {
        try {
            return (int) GETPPID.invokeExact();
        } catch (Throwable e) {
            throw new IllegalStateException(e);
        }
    }

    int getppidCritical() {
        try {
            return (int) GETPPID_CRITICAL.invokeExact();
        } catch (Throwable e) {
            throw new IllegalStateException(e);
        }
    }

    int getppidWithErrno() {
        try {
            return (int) GETPPID_ERRNO.invokeExact(errnoBuffer);
        } catch (Throwable e) {
            throw new IllegalStateException(e);
        }
    }

    long pread(int descriptor, MemorySegment target, long position) {
        try {
            return (long)
                    PREAD.invokeExact(errnoBuffer, descriptor, target, target.byteSize(), position);
        } catch (Throwable e) {
            throw new IllegalStateException(e);
        }
    }

    long pwrite(int descriptor, MemorySegment source, long position) {
        try {
            return (long)
                    PWRITE.invokeExact(
                            errnoBuffer, descriptor, source, source.byteSize(), position);
        } catch (Throwable e) {
            throw new IllegalStateException(e);
        }
    }
}
