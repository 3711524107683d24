package dev.plinth.server.clients.call;

import dev.plinth.server.clients.activity.CallObservers;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.state.apply.ApplyRecorder;
import dev.plinth.walio.io.Clock;

/**
 * Where the services record what they did and how long it took.
 *
 * @param observers are told about every call, while there are any
 * @param log gets the faults of calls
 */
public record Measurements(
        Clock clock,
        Metrics metrics,
        ApplyRecorder recorder,
        SlowCalls slowCalls,
        CallObservers observers,
        Log log) {}
