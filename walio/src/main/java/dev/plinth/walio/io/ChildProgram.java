package dev.plinth.walio.io;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static java.lang.foreign.ValueLayout.JAVA_SHORT;

import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemoryLayout;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.lang.invoke.MethodHandle;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A program that this process has started. Unlike {@link Process}, it can tell whether a signal has
 * killed the program, or the program itself has exited with the code 128 plus a signal's number.
 *
 * @param pid its process id
 * @param output what it writes to its standard output; the caller closes it
 * @param errors what it writes to its standard error; the caller closes it
 */
public record ChildProgram(int pid, InputStream output, InputStream errors) {
    /**
     * How a program ended.
     *
     * @param exitCode 0 if a signal ended it
     * @param signal the signal's number; 0 if the program itself exited
     */
    public record End(int exitCode, int signal) {}

    private static final int O_RDONLY = 0;
    private static final int O_CLOEXEC = 0x80000;
    private static final int ENOEXEC = 8;
    private static final int SIGCHLD = 17;

    /** POSIX_SPAWN_SETSIGDEF and POSIX_SPAWN_SETSIGMASK. */
    private static final short SPAWN_SIGNAL_FLAGS = 0x04 | 0x08;

    /**
     * The signals that get their default action back in the program. As in Go, SIGHUP and SIGINT
     * stay ignored if this process ignores them.
     */
    private static final long ALL_BUT_HUP_AND_INT = ~0b11L;

    /** More than the C library's largest structure for {@code posix_spawn} or a set of signals. */
    private static final int STRUCTURE_BYTES = 512;

    /** The lower bits of a wait status are the signal's number, the next byte is the exit code. */
    private static final int SIGNAL_MASK = 0x7F;

    private static final int EXIT_CODE_SHIFT = 8;
    private static final int EXIT_CODE_MASK = 0xFF;

    private static final Linker LINKER = Linker.nativeLinker();
    private static final SymbolLookup LIBC = LINKER.defaultLookup();
    private static final Linker.Option ERRNO = Linker.Option.captureCallState("errno");

    /**
     * Starts a program. It inherits the standard input and the working directory.
     *
     * @param file the program; a script without an interpreter runs in a shell
     * @param arguments its arguments, beginning with its name
     * @param environment its variables in the form {@code NAME=value}
     * @throws PosixException if it does not start
     */
    public static ChildProgram start(Path file, List<byte[]> arguments, List<byte[]> environment)
            throws IOException {
        try (Pipe output = Pipe.open(file);
                Pipe errors = Pipe.open(file)) {
            try {
                int pid =
                        startProcess(
                                file,
                                arguments,
                                environment,
                                new Redirection(output.writeEnd(), errors.writeEnd()));
                return new ChildProgram(pid, output.reader(), errors.reader());
            } catch (PosixException e) {
                output.reader().close();
                errors.reader().close();
                throw e;
            }
        }
    }

    /**
     * Starts a program that writes to the standard output and error of this process, and has no
     * input. The streams of the result are empty. The parameters are those of {@link #start}.
     */
    public static ChildProgram startAttached(
            Path file, List<byte[]> arguments, List<byte[]> environment) throws IOException {
        int pid = startProcess(file, arguments, environment, /* redirection= */ null);
        return new ChildProgram(pid, InputStream.nullInputStream(), InputStream.nullInputStream());
    }

    /** The descriptors that become a program's standard output and error. */
    private record Redirection(int output, int errors) {}

    /**
     * Starts a program and returns its process id. If {@code redirection} is null, the program
     * shares this process's output and reads from {@code /dev/null}.
     */
    private static int startProcess(
            Path file,
            List<byte[]> arguments,
            List<byte[]> environment,
            @Nullable Redirection redirection)
            throws IOException {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment pid = arena.allocate(JAVA_INT);
            MemorySegment variables = cStringArray(arena, environment);
            int error = spawn(arena, pid, file, arguments, variables, redirection);
            if (error == ENOEXEC) {
                // The kernel does not know the file's format, so run it as "sh FILE ARGUMENTS".
                List<byte[]> script = new ArrayList<>(arguments);
                script.set(0, bytes(file));
                script.addFirst(bytes(Path.of("sh")));
                error = spawn(arena, pid, Path.of("/bin/sh"), script, variables, redirection);
            }
            if (error != 0) {
                throw new PosixException("posix_spawn", file, error);
            }
            return pid.get(JAVA_INT, 0);
        }
    }

    /** Waits until the program ends. Call this once. */
    public End await() throws IOException {
        MethodHandle waitpid =
                LINKER.downcallHandle(
                        LIBC.findOrThrow("waitpid"),
                        FunctionDescriptor.of(JAVA_INT, JAVA_INT, ADDRESS, JAVA_INT),
                        ERRNO);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment errno = arena.allocate(Linker.Option.captureStateLayout());
            MemorySegment status = arena.allocate(JAVA_INT);
            while ((int) waitpid.invokeExact(errno, pid, status, 0) < 0) {
                int error = errno.get(JAVA_INT, 0);
                if (error != Errno.EINTR.number()) {
                    throw new PosixException("waitpid", Path.of("" + pid), error);
                }
            }
            int waitStatus = status.get(JAVA_INT, 0);
            return new End(
                    (waitStatus >> EXIT_CODE_SHIFT) & EXIT_CODE_MASK, waitStatus & SIGNAL_MASK);
        } catch (Throwable e) {
            throw asIoExceptionOrThrow(e);
        }
    }

    /**
     * Calls {@code posix_spawn}, which writes the process id to {@code pid}. Returns the error
     * number; 0 if the program has started.
     */
    private static int spawn(
            Arena arena,
            MemorySegment pid,
            Path file,
            List<byte[]> arguments,
            MemorySegment environment,
            @Nullable Redirection redirection)
            throws IOException {
        MemorySegment actions = arena.allocate(STRUCTURE_BYTES, Long.BYTES);
        MemorySegment attributes = arena.allocate(STRUCTURE_BYTES, Long.BYTES);
        MemorySegment noSignals = arena.allocate(STRUCTURE_BYTES, Long.BYTES);
        MethodHandle redirect =
                function("posix_spawn_file_actions_adddup2", ADDRESS, JAVA_INT, JAVA_INT);
        try {
            var _ = (int) function("posix_spawn_file_actions_init", ADDRESS).invokeExact(actions);
            if (redirection == null) {
                MethodHandle open =
                        function(
                                "posix_spawn_file_actions_addopen",
                                ADDRESS,
                                JAVA_INT,
                                ADDRESS,
                                JAVA_INT,
                                JAVA_INT);
                var _ =
                        (int)
                                open.invokeExact(
                                        actions, 0, arena.allocateFrom("/dev/null"), O_RDONLY, 0);
            } else {
                var _ = (int) redirect.invokeExact(actions, redirection.output(), 1);
                var _ = (int) redirect.invokeExact(actions, redirection.errors(), 2);
            }
            // Restore the default action of SIGCHLD. If this process was started with that signal
            // ignored, the exit codes of its children would be lost.
            var _ =
                    (MemorySegment)
                            LINKER.downcallHandle(
                                            LIBC.findOrThrow("signal"),
                                            FunctionDescriptor.of(ADDRESS, JAVA_INT, ADDRESS))
                                    .invokeExact(SIGCHLD, MemorySegment.NULL);
            // Close all descriptors from 3 on, or Java's sockets would stay open in the program.
            // Older C libraries lack this function.
            String closeOthers = "posix_spawn_file_actions_addclosefrom_np";
            if (LIBC.find(closeOthers).isPresent()) {
                var _ = (int) function(closeOthers, ADDRESS, JAVA_INT).invokeExact(actions, 3);
            }
            // Unblock all signals. Java's threads block some, and the program would inherit that.
            var _ = (int) function("posix_spawnattr_init", ADDRESS).invokeExact(attributes);
            var _ =
                    (int)
                            function("posix_spawnattr_setsigmask", ADDRESS, ADDRESS)
                                    .invokeExact(attributes, noSignals);
            // Restore the default actions. Plinth's launcher script ignores many signals, and the
            // program would inherit that too.
            MemorySegment defaults = arena.allocate(STRUCTURE_BYTES, Long.BYTES);
            defaults.set(JAVA_LONG, 0, ALL_BUT_HUP_AND_INT);
            var _ =
                    (int)
                            function("posix_spawnattr_setsigdefault", ADDRESS, ADDRESS)
                                    .invokeExact(attributes, defaults);
            var _ =
                    (int)
                            function("posix_spawnattr_setflags", ADDRESS, JAVA_SHORT)
                                    .invokeExact(attributes, SPAWN_SIGNAL_FLAGS);
            int error =
                    (int)
                            function(
                                            "posix_spawn",
                                            ADDRESS,
                                            ADDRESS,
                                            ADDRESS,
                                            ADDRESS,
                                            ADDRESS,
                                            ADDRESS)
                                    .invokeExact(
                                            pid,
                                            cString(arena, bytes(file)),
                                            actions,
                                            attributes,
                                            cStringArray(arena, arguments),
                                            environment);
            var _ =
                    (int)
                            function("posix_spawn_file_actions_destroy", ADDRESS)
                                    .invokeExact(actions);
            return error;
        } catch (Throwable e) {
            throw asIoExceptionOrThrow(e);
        }
    }

    private static byte[] bytes(Path file) {
        return file.toString().getBytes(StandardCharsets.UTF_8);
    }

    private static MemorySegment cString(Arena arena, byte[] bytes) {
        MemorySegment cString = arena.allocate(bytes.length + 1L);
        MemorySegment.copy(bytes, 0, cString, JAVA_BYTE, 0, bytes.length);
        return cString;
    }

    /** Allocates an array of pointers to C strings. It ends with a null pointer. */
    private static MemorySegment cStringArray(Arena arena, List<byte[]> all) {
        MemorySegment pointers = arena.allocate(ADDRESS, all.size() + 1L);
        for (int i = 0; i < all.size(); i++) {
            pointers.setAtIndex(ADDRESS, i, cString(arena, all.get(i)));
        }
        return pointers;
    }

    private static MethodHandle function(String name, MemoryLayout... arguments) {
        return LINKER.downcallHandle(
                LIBC.findOrThrow(name), FunctionDescriptor.of(JAVA_INT, arguments));
    }

    /**
     * If the failure is an {@link IOException}, returns it for the caller to throw. Otherwise
     * throws it as an unchecked exception.
     */
    private static IOException asIoExceptionOrThrow(Throwable failure) {
        return switch (failure) {
            case IOException e -> e;
            case RuntimeException e -> throw e;
            case Error e -> throw e;
            default -> throw new IllegalStateException(failure);
        };
    }

    /**
     * Carries the program's output to this process. Closing it closes both original descriptors.
     * The reader stays open, because it has a descriptor of its own.
     */
    private record Pipe(int readEnd, int writeEnd, InputStream reader) implements AutoCloseable {
        static Pipe open(Path file) throws IOException {
            MethodHandle pipe =
                    LINKER.downcallHandle(
                            LIBC.findOrThrow("pipe2"),
                            FunctionDescriptor.of(JAVA_INT, ADDRESS, JAVA_INT),
                            ERRNO);
            try (Arena arena = Arena.ofConfined()) {
                MemorySegment errno = arena.allocate(Linker.Option.captureStateLayout());
                MemorySegment ends = arena.allocate(JAVA_INT, 2);
                if ((int) pipe.invokeExact(errno, ends, O_CLOEXEC) < 0) {
                    throw new PosixException("pipe2", file, errno.get(JAVA_INT, 0));
                }
                int readEnd = ends.getAtIndex(JAVA_INT, 0);
                // Java only opens files by name.
                InputStream reader = new FileInputStream("/proc/self/fd/" + readEnd);
                return new Pipe(readEnd, ends.getAtIndex(JAVA_INT, 1), reader);
            } catch (Throwable e) {
                throw asIoExceptionOrThrow(e);
            }
        }

        @Override
        public void close() throws IOException {
            MethodHandle close = function("close", JAVA_INT);
            try {
                var _ = (int) close.invokeExact(readEnd);
                var _ = (int) close.invokeExact(writeEnd);
            } catch (Throwable e) {
                throw asIoExceptionOrThrow(e);
            }
        }
    }
}
