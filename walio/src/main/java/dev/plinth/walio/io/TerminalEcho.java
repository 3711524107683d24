package dev.plinth.walio.io;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;

/**
 * Switches whether the terminal of the standard input shows what is typed, for reading passwords.
 * {@link java.io.Console} can only change that if the standard output is a terminal too.
 */
public final class TerminalEcho {
    /** More than the size of the C library's {@code struct termios}. */
    private static final int TERMIOS_BYTES = 128;

    private static final int LOCAL_FLAGS_OFFSET = 12;
    private static final int ECHO = 0x08;
    private static final int TCSANOW = 0;

    private TerminalEcho() {}

    /**
     * Switches the echo on or off.
     *
     * @return whether it was on
     * @throws IOException if the standard input is no terminal
     */
    public static boolean set(boolean isOn) throws IOException {
        MethodHandle get =
                function("tcgetattr", FunctionDescriptor.of(JAVA_INT, JAVA_INT, ADDRESS));
        MethodHandle set =
                function("tcsetattr", FunctionDescriptor.of(JAVA_INT, JAVA_INT, JAVA_INT, ADDRESS));
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment settings = arena.allocate(TERMIOS_BYTES, Long.BYTES);
            // Descriptor 0 is the standard input. Both functions return 0 on success.
            if ((int) get.invokeExact(0, settings) == 0) {
                int flags = settings.get(JAVA_INT, LOCAL_FLAGS_OFFSET);
                settings.set(JAVA_INT, LOCAL_FLAGS_OFFSET, isOn ? flags | ECHO : flags & ~ECHO);
                if ((int) set.invokeExact(0, TCSANOW, settings) == 0) {
                    return (flags & ECHO) != 0;
                }
            }
        } catch (RuntimeException | Error e) {
            throw e;
        } catch (Throwable e) {
            throw new IllegalStateException(e);
        }
        throw new IOException("standard input: cannot change the echo of the terminal");
    }

    private static MethodHandle function(String name, FunctionDescriptor descriptor) {
        Linker linker = Linker.nativeLinker();
        return linker.downcallHandle(linker.defaultLookup().findOrThrow(name), descriptor);
    }
}
