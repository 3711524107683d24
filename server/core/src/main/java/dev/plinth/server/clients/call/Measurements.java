package dev.plinth.server.clients.call;

import dev.plinth.server.clients.activity.CallObservers;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.state.apply.ApplyRecorder;
import dev.plinth.walio.io.Clock;

/**
 * Where the services record what they did and how long it took.
 *
 * @param observers the listeners that are told about every call, if any are registered
 * @param log receives the unexpected errors of calls
 */
public record Measurements(
        Clock clock,
        Metrics metrics,
        ApplyRecorder recorder,
        SlowCalls slowCalls,
        CallObservers observers,
        Log log) {}
