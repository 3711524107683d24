package dev.plinth.server.sim.process;

import dev.plinth.server.sim.SimulationOptions;
import dev.plinth.server.sim.Timeline;
import dev.plinth.server.sim.Violation;
import java.util.function.IntPredicate;
import java.util.function.LongUnaryOperator;

/**
 * Holds a member's loop in the middle of its turn, while everything else goes on: a sync hangs, or
 * entries take long to apply. The loop gets an {@link EndedException} if its process ends
 * meanwhile.
 *
 * <p>Later events run inside the call that is held. So it only returns after all calls that were
 * held later, and stays on the stack until then, even if its process has ended.
 */
public final class Stalls {
    /** After this time, work that would have waited for the log is tried again. */
    public static final long LOG_POLL_NANOS = 20 * SimulationOptions.MILLI;

    private static final long HUNG_DISK_POLL_NANOS = 20 * SimulationOptions.MILLI;

    private final int index;
    private final Timeline time;
    private final Pause pause;
    private final IntPredicate isAlive;
    private long hangNanos;

    /** The process whose sync hangs; 0 for none. */
    private int hangingLife;

    private boolean isDiskHung;
    private int blockedLoops;
    private long slowUntil;
    private LongUnaryOperator batchNanos = _ -> 0;

    /**
     * @param index of the member's slot, for the trace
     * @param isAlive whether the process with this number runs
     */
    public Stalls(int index, Timeline time, Pause pause, IntPredicate isAlive) {
        this.index = index;
        this.time = time;
        this.pause = pause;
        this.isAlive = isAlive;
    }

    /** Makes the next sync of the log take this long, unless another one already hangs. */
    public void hangNextSync(long nanos) {
        hangNanos = nanos;
    }

    /** Makes every sync of the log hang from now on, or lets them go on. */
    public void setDiskHung(boolean isHung) {
        isDiskHung = isHung;
    }

    public boolean isDiskHung() {
        return isDiskHung;
    }

    /**
     * Slows down the apply loop for a while.
     *
     * @param nanosOfEntries how long a batch with so many entries takes
     */
    public void slowDownApply(LongUnaryOperator nanosOfEntries, long nanos) {
        batchNanos = nanosOfEntries;
        slowUntil = time.now() + nanos;
    }

    /** Cancels what {@link #hangNextSync} has planned. */
    public void cancelHang() {
        hangNanos = 0;
    }

    /** Cancels that too, and lets the apply loop run at full speed. */
    public void heal() {
        cancelHang();
        slowUntil = 0;
    }

    public boolean holdsLoop() {
        return blockedLoops > 0;
    }

    public boolean wouldHoldSync() {
        return isDiskHung || hangNanos > 0;
    }

    /** Call this on the apply loop, after a batch of so many entries. */
    public void afterBatch(int life, long entries) {
        if (time.now() < slowUntil) {
            block(life, Math.min(slowUntil, time.now() + batchNanos.applyAsLong(entries)));
        }
    }

    /** Call this on the loop that is about to sync the log. */
    public void beforeSync(int life) {
        while (isDiskHung) {
            block(life, time.now() + HUNG_DISK_POLL_NANOS);
        }
        if (hangNanos == 0 || hangingLife == life) {
            return;
        }
        long until = time.now() + hangNanos;
        hangNanos = 0;
        hangingLife = life;
        time.tell(() -> "member %d: a sync hangs until %.3f".formatted(index, until / 1e9));
        block(life, until);
        hangingLife = 0;
        time.tell(() -> "member " + index + ": the sync goes on");
    }

    private void block(int life, long until) {
        blockedLoops++;
        try {
            time.passUntil(until);
            while (isAlive.test(life) && !pause.isAwake()) {
                time.passUntil(pause.until());
            }
        } catch (Violation e) {
            throw e;
        } catch (RuntimeException e) {
            // Another event has thrown it. It must neither end this member nor get lost with it.
            throw new Violation("simulator", e);
        } finally {
            blockedLoops--;
        }
        if (!isAlive.test(life)) {
            throw new EndedException();
        }
    }
}
