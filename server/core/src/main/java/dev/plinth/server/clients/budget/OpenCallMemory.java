package dev.plinth.server.clients.budget;

import dev.plinth.server.clients.budget.MemoryBudget.Use;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;

/**
 * Counts the open calls of all of the main store's connections, in the shared memory of its {@link
 * MemoryBudget}. Like a watcher, a call does not wait for this memory, because other calls may
 * never end. Each {@link Kind} of call is refused at another level, so that a flood of one kind
 * leaves room for the kinds after it.
 *
 * <p>Any thread. A usual unary call allocates nothing here. It costs two atomic operations on a
 * counter of its event loop, and only each {@link #STEP_CALLS} of them are charged together.
 */
public final class OpenCallMemory {
    /** The charge for a usual call, such as a put, with its headers. */
    public static final long USUAL_BYTES = 6656;

    static final int STEP_CALLS = 8;

    /**
     * Calls without a login get this fraction of the room. They get as much again while the store
     * is not {@linkplain #isCrowded crowded}, because nobody looks at logins then.
     */
    private static final int ANONYMOUS_DIVISOR = 16;

    /** Health checks, and logins, each have this fraction of the room when others are refused. */
    private static final int EXEMPT_DIVISOR = 64;

    private static final long STEP_BYTES = STEP_CALLS * USUAL_BYTES;
    private static final int STRIPES = 16;

    /** Keeps the counters of two stripes in different cache lines. */
    private static final int INTS_PER_STRIPE = 32;

    /** What is charged. */
    public enum Kind {
        ANONYMOUS("calls without a login"),
        LARGE("calls with long headers, names or values, and other open calls"),
        /** Streams, and calls that wait for a lock or an election. */
        STREAM("open calls"),
        /** Unary calls, and streams that renew leases. */
        UNARY("open calls");

        private final String description;

        Kind(String description) {
            this.description = description;
        }
    }

    private final MemoryBudget memory;
    private final AtomicLong usedBytes = new AtomicLong();
    private final AtomicLong anonymousBytes = new AtomicLong();
    private final AtomicIntegerArray usualCalls = new AtomicIntegerArray(STRIPES * INTS_PER_STRIPE);
    private final Stripe[] stripes =
            IntStream.range(0, STRIPES).mapToObj(Stripe::new).toArray(Stripe[]::new);
    private final ReservedCapacity forLogins = new ReservedCapacity(this::exemptBytesMax);
    private final ReservedCapacity forHealthChecks = new ReservedCapacity(this::exemptBytesMax);

    /** The limit for {@link #isCrowded}. It is stored so that a usual call need not compute it. */
    private volatile long crowdedBytes;

    OpenCallMemory(MemoryBudget memory) {
        this.memory = memory;
    }

    long usedBytes() {
        return usedBytes.get();
    }

    /** Whether so many calls are open that those without a login must be told apart. */
    public boolean isCrowded() {
        return usedBytes.get() > crowdedBytes;
    }

    /** The capacity for logins that {@link #charge} has refused. */
    public ReservedCapacity forLogins() {
        return forLogins;
    }

    /** The capacity for health checks and compactions that {@link #charge} has refused. */
    public ReservedCapacity forHealthChecks() {
        return forHealthChecks;
    }

    private long exemptBytesMax() {
        return memory.lasting().bytesMax() / EXEMPT_DIVISOR;
    }

    /** Charges memory until {@link #release}, and throws if this kind of call has no room. */
    public void charge(Kind kind, long bytes) throws RefusedException {
        if (!memory.isBounded()) {
            return;
        }
        long all = memory.lasting().bytesMax();
        if (crowdedBytes != all / ANONYMOUS_DIVISOR) {
            crowdedBytes = all / ANONYMOUS_DIVISOR;
        }
        if (bytes > room(kind, all)) {
            long used = kind == Kind.ANONYMOUS ? anonymousBytes.get() : usedBytes.get();
            throw memory.refusal(
                    Use.CALLS, bytes, "but " + kind.description + " take " + used + " already");
        }
        add(kind, bytes);
    }

    private long room(Kind kind, long all) {
        long used = usedBytes.get();
        return switch (kind) {
            case ANONYMOUS ->
                    Math.min(
                            all / ANONYMOUS_DIVISOR - anonymousBytes.get(), room(Kind.STREAM, all));
            case LARGE -> Math.min(all / 2 - used, memory.lasting().roomForWatchers());
            case STREAM -> Math.min(all * 3 / 4 - used, memory.lasting().roomForTokens());
            case UNARY -> Math.min(all * 7 / 8 - used, memory.lasting().roomForUnaryCalls());
        };
    }

    public void release(Kind kind, long bytes) {
        if (memory.isBounded()) {
            add(kind, -bytes);
        }
    }

    private void add(Kind kind, long bytes) {
        if (kind == Kind.ANONYMOUS) {
            anonymousBytes.addAndGet(bytes);
        }
        usedBytes.addAndGet(bytes);
        memory.addCharged(Use.CALLS, bytes);
    }

    /**
     * Charges {@link #USUAL_BYTES} for a unary call.
     *
     * @return releases the charge; run it once, on any thread
     */
    public Runnable chargeUsual() throws RefusedException {
        Stripe stripe = stripes[(int) (Thread.currentThread().threadId() % STRIPES)];
        stripe.charge();
        return stripe;
    }

    /** The usual calls of some threads. Their number is charged, rounded down to whole steps. */
    private final class Stripe implements Runnable {
        private final int index;

        Stripe(int number) {
            index = number * INTS_PER_STRIPE;
        }

        void charge() throws RefusedException {
            while (true) {
                int calls = usualCalls.get(index);
                boolean completesStep = (calls + 1) % STEP_CALLS == 0;
                // Charge before counting, or a call that ends could release a step that was
                // refused.
                if (completesStep) {
                    OpenCallMemory.this.charge(Kind.UNARY, STEP_BYTES);
                }
                if (usualCalls.compareAndSet(index, calls, calls + 1)) {
                    return;
                }
                if (completesStep) {
                    release(Kind.UNARY, STEP_BYTES);
                }
            }
        }

        @Override
        public void run() {
            if (usualCalls.getAndDecrement(index) % STEP_CALLS == 0) {
                release(Kind.UNARY, STEP_BYTES);
            }
        }
    }
}
