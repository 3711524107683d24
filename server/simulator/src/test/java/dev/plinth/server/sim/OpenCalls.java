package dev.plinth.server.sim;

import java.util.ArrayList;
import java.util.List;

/** An operator's calls that have no response yet. A call also ends with the process that has it. */
public final class OpenCalls {
    private final List<Object> open = new ArrayList<>();

    /** Notes a call to a running member, and returns what ends it. */
    public Runnable begin(SimulatedMember member) {
        Object call = new Object();
        open.add(call);
        Runnable end = () -> open.remove(call);
        member.onEnd(end);
        return end;
    }

    public boolean isEmpty() {
        return open.isEmpty();
    }
}
