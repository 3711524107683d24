package dev.plinth.steward.rules;

import dev.plinth.server.boot.extension.StartPlan;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.steward.survey.Report;
import java.io.IOException;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/**
 * Lets a process without usable data files join the cluster: it gets the member ID that the process
 * needs before its member can start. There is one implementation for repairs, and one for the pods
 * of a StatefulSet. One thread calls {@link #turn}.
 */
public interface Joiner {
    /**
     * Returns the status report that the process serves at its peer URLs until its member has
     * started. Any thread.
     */
    Report report();

    /**
     * Does what can be done now, without waiting for responses.
     *
     * @return how to start the member; null until it can start
     */
    @Nullable StartPlan turn() throws StartException, IOException;

    /**
     * Completes or fails when the next turn can continue: after the response to the open request,
     * or after the pause before the next one.
     *
     * @param timer returns a future that completes after the given number of nanoseconds
     */
    CompletableFuture<?> nextTurn(LongFunction<CompletableFuture<?>> timer);
}
