package dev.plinth.server.agent;

import java.util.concurrent.atomic.AtomicBoolean;
import org.openjdk.jcstress.annotations.Actor;
import org.openjdk.jcstress.annotations.Arbiter;
import org.openjdk.jcstress.annotations.Expect;
import org.openjdk.jcstress.annotations.JCStressTest;
import org.openjdk.jcstress.annotations.Outcome;
import org.openjdk.jcstress.annotations.State;
import org.openjdk.jcstress.infra.results.L_Result;

/**
 * The agent's thread and a caller each bring work and try to do it. Turns must not overlap, and no
 * work may be left unless the agent's thread was woken for it.
 */
@JCStressTest
@Outcome(
        id = {"done", "left and woken"},
        expect = Expect.ACCEPTABLE)
@Outcome(expect = Expect.FORBIDDEN, desc = "work is forgotten, or turns overlap")
@State
public class CallerRunsAgentStress {
    private final MpscQueue<Integer> waiting = new MpscQueue<>(8);
    private final AtomicBoolean woken = new AtomicBoolean();
    private final CallerRunsAgent shared;

    /** Not atomic, like the state of a real agent. */
    private int done;

    /** Connects the agent. */
    public CallerRunsAgentStress() {
        Agent agent =
                new Agent() {
                    @Override
                    public String name() {
                        return "agent";
                    }

                    @Override
                    public int doWork() {
                        int taken = 0;
                        while (waiting.poll() != null) {
                            taken++;
                        }
                        done += taken;
                        return taken;
                    }

                    @Override
                    public long idleNanosMax() {
                        return Long.MAX_VALUE;
                    }
                };
        shared = new CallerRunsAgent(agent);
        shared.wakeWith(() -> woken.set(true));
    }

    /** The agent's own thread. */
    @Actor
    public void own() {
        waiting.offer(1);
        shared.doWork();
    }

    /** A caller, which runs the turn inline. */
    @Actor
    public void caller() {
        waiting.offer(1);
        shared.runBlocking();
    }

    /** The remaining work. */
    @Arbiter
    public void end(L_Result result) {
        if (done + waiting.size() != 2) {
            result.r1 = "overlapped";
        } else {
            result.r1 = done == 2 ? "done" : woken.get() ? "left and woken" : "forgotten";
        }
    }
}
