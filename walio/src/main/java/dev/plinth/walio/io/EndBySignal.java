package dev.plinth.walio.io;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.lang.invoke.MethodHandle;

/**
 * Makes a process end by the signal that it received, like a program without signal handlers. Java
 * would exit with 128 plus the signal's number instead. A shell sees no difference, but systemd
 * considers that exit code a failure.
 *
 * <p>The C library raises the signal at the very end, so Java can still finish its own work, such
 * as other hooks, recordings and class archives.
 */
public final class EndBySignal {
    private static final Linker LINKER = Linker.nativeLinker();
    private static final SymbolLookup LIBC = LINKER.defaultLookup();

    private EndBySignal() {}

    /**
     * Arranges that the signal is raised when the process exits. Call this while the process is
     * ending. If the signal arrives again, it ends the process immediately.
     *
     * @param number the signal's number
     * @return false if the C library refused; the process then exits with Java's exit code
     */
    public static boolean atExit(int number) {
        try {
            MethodHandle signal = function("signal", ADDRESS, JAVA_INT, ADDRESS);
            MethodHandle atExit = function("__cxa_atexit", JAVA_INT, ADDRESS, JAVA_LONG, ADDRESS);
            MemorySegment raise = LIBC.findOrThrow("raise");
            // A null pointer restores the default action in place of Java's handler.
            var _ = (MemorySegment) signal.invokeExact(number, MemorySegment.NULL);
            // Registers raise(number) as an exit handler of the C library.
            return (int) atExit.invokeExact(raise, (long) number, MemorySegment.NULL) == 0;
        } catch (Throwable e) {
            if (e instanceof VirtualMachineError error) {
                throw error;
            }
            return false;
        }
    }

    private static MethodHandle function(
            String name, MemoryLayout result, MemoryLayout... arguments) {
        return LINKER.downcallHandle(
                LIBC.findOrThrow(name), FunctionDescriptor.of(result, arguments));
    }
}
