/**
 * The loops that process a write, from the proposal to the result, and the queues between them.
 *
 * <pre>
 *  propose ─> RaftLoop ─append─> WalWriter ─(durable)─> RaftLoop ─committed─> ApplyLoop ─> waiter
 *               │ peers' messages, ticks                                     │
 *               └ read index ─────────────> AppliedIndex <───────────────────┘
 * </pre>
 *
 * <p>Each loop is an {@link dev.plinth.server.agent.Agent}. It owns its state, does a limited
 * amount of work in {@code doWork}, and never blocks, except for the log writer's disk calls.
 * Either a thread or a test runs it. Time comes from a clock, and nothing here starts a thread.
 */
@NullMarked
package dev.plinth.server.replication.consensus;

import org.jspecify.annotations.NullMarked;
