package dev.plinth.proxy.memory;

import dev.plinth.server.clients.budget.MemoryBudget;

/**
 * The memory for what members send on streams that the proxy does not read at the moment.
 *
 * @param memory is not the budget for responses, because a stream keeps its window while it waits
 *     for that budget
 * @param windowBytes the flow-control window of each stream
 */
public record StreamWindows(MemoryBudget memory, int windowBytes) {}
