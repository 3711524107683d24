package dev.plinth.walio.io;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import org.jspecify.annotations.Nullable;

/**
 * The system calls that only tune the process, and that etcd does not make. A seccomp filter that
 * was written for etcd may forbid them. By default, systemd's filters kill a process that makes a
 * forbidden call.
 *
 * <p>A process cannot read its filter. So if it has one, each call is first tried once in a child
 * process. The child shares our memory, so this takes less than a millisecond. Any thread may use
 * this class. Each constant has the call's numbers on x86-64 and on arm64.
 */
public enum OptionalCall {
    /** Lowers a thread's priority. */
    SETPRIORITY(141, 140),
    /** Reads a thread's priority. */
    GETPRIORITY(140, 141),
    /** Sets a thread's time slice and scheduling policy. */
    SCHED_SETATTR(314, 274),
    /** Reads a thread's time slice and scheduling policy. */
    SCHED_GETATTR(315, 275),
    /** Finds the pages that are cached. */
    MINCORE(27, 232),
    /** Drops pages from the cache. */
    FADVISE(221, 223),
    /** Starts writing pages before a sync. */
    SYNC_FILE_RANGE(277, 84),
    /** Creates a file in memory, for the warm-up. */
    MEMFD_CREATE(319, 279),
    /** Creates the timer of an epoll loop. */
    TIMERFD_CREATE(283, 85);

    private static final int PR_GET_DUMPABLE = 3;
    private static final int PR_SET_DUMPABLE = 4;
    private static final int PR_GET_SECCOMP = 21;
    private static final int CLONE_VM = 0x100;
    private static final int CLONE_VFORK = 0x4000;

    /**
     * The flag {@code __WALL}, with which {@code waitpid} also waits for a child that sends no
     * signal when it ends.
     */
    private static final int WAIT_ALL = 0x4000_0000;

    private static final int SIGNAL_MASK = 0x7f;
    private static final int STACK_BYTES = 64 << 10;

    /**
     * How far below the end of its memory the child's stack begins. The stack's address becomes the
     * first argument of the tested call, see {@link #childSurvives}. Without this gap, its low bits
     * would be 0, which could be a valid argument.
     */
    private static final int STACK_GAP = 256;

    private static final CFunction PRCTL = CFunction.named("prctl");
    private static final CFunction SYSCALL = CFunction.named("syscall");

    final int number;

    @SuppressWarnings("ImmutableEnumChecker") // The answer never changes, and is found on demand.
    private volatile @Nullable Boolean isSurvivable;

    OptionalCall(int x86, int arm) {
        number = CFunction.AARCH64 ? arm : x86;
    }

    /** Whether the call neither kills the process nor is refused. */
    public boolean isAllowed() {
        // No call accepts -1 as its first argument, so it always fails. The error then shows
        // whether the call itself is forbidden or unsupported.
        return isSurvivable()
                && SYSCALL.call(number, -1, 0, 0) < 0
                && !LinuxCalls.isUnsupportedOrForbidden(CFunction.errno());
    }

    /** Whether the process survives the call, which may still fail. */
    boolean isSurvivable() {
        Boolean known = isSurvivable;
        if (known == null) {
            known = testSurvival();
            isSurvivable = known;
        }
        return known;
    }

    /**
     * Finds out whether the calling thread's seccomp filter, if it has one, lets a process survive
     * the call.
     */
    boolean testSurvival() {
        if (prctl(PR_GET_SECCOMP, 0) == 0) {
            return true;
        }
        // A killed child must not dump core. That would write our memory to a file, and before
        // Linux 5.16, it would end all processes that share this memory.
        synchronized (OptionalCall.class) {
            boolean wasDumpable = prctl(PR_GET_DUMPABLE, 0) == 1;
            try {
                return prctl(PR_SET_DUMPABLE, 0) == 0 && childSurvives();
            } finally {
                if (wasDumpable) {
                    var _ = prctl(PR_SET_DUMPABLE, 1);
                }
            }
        }
    }

    /**
     * Makes the call in a child process, and returns whether no signal killed it. The child cannot
     * run Java. It runs only the C library's {@code syscall(number)}, and exits. The call's first
     * two arguments are what {@code clone} has left in the registers: the address of the stack, and
     * 0. So the call fails, or affects only the child.
     */
    private boolean childSurvives() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment stack = arena.allocate(STACK_BYTES, STACK_BYTES);
            long top = stack.address() + STACK_BYTES - STACK_GAP;
            // SYSCALL.address() is a MemorySegment, whose address() is the number.
            long function = SYSCALL.address().address();
            int child =
                    (int)
                            CFunction.named("clone")
                                    .callWithMemory(
                                            stack, function, top, CLONE_VM | CLONE_VFORK, number);
            if (child < 0) {
                return false;
            }
            MemorySegment status = arena.allocate(JAVA_INT);
            CFunction waitpid = CFunction.named("waitpid");
            while ((int) waitpid.callWithMemory(status, child, status.address(), WAIT_ALL, 0) < 0) {
                if (CFunction.errno() != Errno.EINTR.number()) {
                    return false;
                }
            }
            return (status.get(JAVA_INT, 0) & SIGNAL_MASK) == 0;
        }
    }

    private static int prctl(int option, int value) {
        return (int) PRCTL.call(option, value, 0, 0);
    }
}
