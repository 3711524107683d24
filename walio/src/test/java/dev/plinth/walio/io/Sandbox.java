package dev.plinth.walio.io;

import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static org.assertj.core.api.Assertions.assertThat;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;

/**
 * Runs code on a new thread on which some system calls fail, as in a container with a seccomp
 * profile. Threads and processes that the code starts inherit this. It needs no privileges.
 */
public final class Sandbox {
    private static final boolean AARCH64 = System.getProperty("os.arch").equals("aarch64");
    private static final int PR_SET_SECCOMP = 22;
    private static final int PR_SET_NO_NEW_PRIVS = 38;
    private static final int SECCOMP_MODE_FILTER = 2;

    // Instructions of classic BPF, and what a filter returns.
    private static final int LOAD = 0x20;
    private static final int JUMP_IF_EQUAL = 0x15;
    private static final int RETURN = 0x06;
    private static final int FAIL = 0x0005_0000;
    private static final int KILL = 0x8000_0000;
    private static final int ALLOW = 0x7fff_0000;

    /** Offsets of the call's number and first argument in {@code struct seccomp_data}. */
    private static final int NUMBER = 0;

    private static final int ARGUMENTS = 16;

    /** A sandbox that denies nothing yet. */
    public Sandbox() {}

    /**
     * System calls, with their numbers on x86-64 and AArch64. A member needs none up to FSTATFS.
     */
    public enum Call {
        SYNC_FILE_RANGE(277, 84),
        FADVISE(221, 223),
        MADVISE(28, 233),
        MINCORE(27, 232),
        MUNLOCK(150, 229),
        SETPRIORITY(141, 140),
        SCHED_SETATTR(314, 274),
        SCHED_GETATTR(315, 275),
        FALLOCATE(285, 47),
        PWRITEV(296, 70),
        PWRITEV2(328, 287),
        STATFS(137, 43),
        FSTATFS(138, 44),
        FCNTL(72, 25),
        FLOCK(73, 32),
        STATX(332, 291),
        PWRITE(18, 68),
        FSYNC(74, 82),
        FDATASYNC(75, 83),
        FTRUNCATE(77, 46),
        MLOCK(149, 228),
        GETDENTS(217, 61);

        private final int number;

        Call(int x86, int arm) {
            number = AARCH64 ? arm : x86;
        }
    }

    private final List<Long> program = new ArrayList<>();

    /** Makes a call fail. */
    public Sandbox deny(Call call, Errno errno) {
        add(LOAD, 0, NUMBER);
        add(JUMP_IF_EQUAL, 1, call.number);
        add(RETURN, 0, FAIL | errno.number());
        return this;
    }

    /** Makes a call kill the process. */
    Sandbox kill(OptionalCall call) {
        add(LOAD, 0, NUMBER);
        add(JUMP_IF_EQUAL, 1, call.number);
        add(RETURN, 0, KILL);
        return this;
    }

    /** Makes a call fail if its argument number {@code index}, from 0, has this value. */
    public Sandbox deny(Call call, int index, int value, Errno errno) {
        add(LOAD, 0, NUMBER);
        add(JUMP_IF_EQUAL, 3, call.number);
        add(LOAD, 0, ARGUMENTS + 8 * index);
        add(JUMP_IF_EQUAL, 1, value);
        add(RETURN, 0, FAIL | errno.number());
        return this;
    }

    private void add(int code, int skipIfFalse, int operand) {
        program.add(code | (long) skipIfFalse << 24 | (long) operand << 32);
    }

    /** Returns the result of the code, or throws its exception. Call this only once. */
    public <T> T run(Callable<T> code) throws Exception {
        add(RETURN, 0, ALLOW);
        FutureTask<T> task =
                new FutureTask<>(() -> {
                    install();
                    return code.call();
                });
        Thread thread = Thread.ofPlatform().name("sandbox").start(task);
        thread.join();
        try {
            return task.get();
        } catch (ExecutionException e) {
            throw e.getCause() instanceof Exception cause ? cause : e;
        }
    }

    private void install() {
        CFunction prctl = CFunction.named("prctl");
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment code =
                    arena.allocateFrom(
                            JAVA_LONG, program.stream().mapToLong(word -> word).toArray());
            MemorySegment filter =
                    arena.allocateFrom(JAVA_LONG, new long[] {program.size(), code.address()});
            assertThat((int) prctl.call(PR_SET_NO_NEW_PRIVS, 1, 0, 0)).isZero();
            assertThat(
                            (int)
                                    prctl.callWithMemory(
                                            filter,
                                            PR_SET_SECCOMP,
                                            SECCOMP_MODE_FILTER,
                                            filter.address(),
                                            0))
                    .isZero();
        }
    }
}
