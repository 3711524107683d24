package dev.plinth.server.boot.engine;

import dev.plinth.server.agent.AgentRunner;
import dev.plinth.server.threads.CallThreads;
import io.netty.util.concurrent.EventExecutor;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/**
 * The threads and executors on which a member runs.
 *
 * @param passwords for bcrypt and signatures; rejects tasks if too many are waiting
 * @param transfers runs tasks that may wait for the disk or a peer for a long time
 * @param calls creates the pools for clients' calls. It is called once, just before the loops
 *     start. Parts stop in reverse order, so the pools outlive the loops that pass tasks to them
 * @param agents runs the member's loops, such as the raft loop and the apply loop
 * @param eventLoops Netty's event loops. One that has queued work for the raft loop may run that
 *     work itself
 */
public record MemberThreads(
        Executor passwords,
        Executor transfers,
        Supplier<CallThreads> calls,
        AgentRunner agents,
        Iterable<EventExecutor> eventLoops) {}
