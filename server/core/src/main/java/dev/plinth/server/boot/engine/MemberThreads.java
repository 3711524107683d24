package dev.plinth.server.boot.engine;

import dev.plinth.server.agent.AgentRunner;
import dev.plinth.server.threads.CallThreads;
import io.netty.util.concurrent.EventExecutor;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/**
 * What runs a member's work.
 *
 * @param passwords for bcrypt and signatures; rejects tasks if too many are waiting
 * @param transfers runs tasks that may wait for the disk or a peer for a long time
 * @param calls is asked once, just before the loops start, which pass tasks to these until they end
 * @param sockets the event loops, which run the raft loop's turns when they bring it work
 */
public record MemberThreads(
        Executor passwords,
        Executor transfers,
        Supplier<CallThreads> calls,
        AgentRunner agents,
        Iterable<EventExecutor> sockets) {}
