package dev.plinth.server.sim.process;

import dev.plinth.server.sim.Timeline;
import java.util.ArrayList;
import java.util.List;

/** Pauses a process. Whatever is sent to it waits in its sockets until it resumes. */
public final class Pause {
    private final Timeline time;
    private final Runnable onResume;

    /** Work that arrived during the pause. */
    private final List<Runnable> held = new ArrayList<>();

    private long since;
    private long until;

    /**
     * @param onResume runs after the work that was held
     */
    public Pause(Timeline time, Runnable onResume) {
        this.time = time;
        this.onResume = onResume;
    }

    /** Does nothing during another pause. */
    public void begin(long nanos) {
        if (isAwake()) {
            since = time.now();
            until = since + nanos;
            time.after(nanos, this::resume);
        }
    }

    /** Ends a pause before its time. */
    public void end() {
        until = Math.min(until, time.now());
        resume();
    }

    private void resume() {
        if (!isAwake()) {
            return;
        }
        List<Runnable> arrived = List.copyOf(held);
        held.clear();
        arrived.forEach(Runnable::run);
        onResume.run();
    }

    public boolean isAwake() {
        return time.now() >= until;
    }

    /** Whether the process was not paused at a time, which must be now or shortly before. */
    public boolean wasAwakeAt(long nanos) {
        return nanos < since || nanos >= until;
    }

    /** Runs an action now or, during a pause, at its end. */
    public void whenAwake(Runnable action) {
        if (isAwake()) {
            action.run();
        } else {
            held.add(action);
        }
    }

    long until() {
        return until;
    }
}
