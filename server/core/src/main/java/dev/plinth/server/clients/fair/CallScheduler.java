package dev.plinth.server.clients.fair;

import com.google.protobuf.Message;
import dev.plinth.server.clients.call.Permit;
import dev.plinth.server.clients.call.UnaryScheduler;
import dev.plinth.server.fair.Flow;
import dev.plinth.server.fair.Resource;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.result.RefusedException;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The interface through which the services of one store, the main one or a keyspace, use the
 * process's fair scheduler and rate limits ({@link Fairness}). The scheduler gives each call a
 * <i>turn</i>, which is the permission to run, so that each <i>flow</i> gets a fair share. A flow
 * is a keyspace, a user or a connection.
 *
 * <p>Any thread. A method whose name ends in {@code OrWait} returns true if the call may go on now.
 * Otherwise, it has refused the call, or resumes it later. The defaults let everything pass.
 */
public interface CallScheduler extends UnaryScheduler, AutoCloseable {
    /** For services that are not scheduled. */
    CallScheduler NONE = new CallScheduler() {};

    /**
     * The process's {@link Fairness}, from which further keyspaces get their own {@code
     * CallScheduler}. The default throws, because there is none.
     */
    default Fairness fairness() {
        throw new IllegalStateException("these services have no scheduler");
    }

    /** Whether the load of some clients could delay others now, so that calls may have to wait. */
    default boolean isContended() {
        return false;
    }

    /**
     * The flow of a call's connection and user; null if calls are not scheduled. It may check a
     * token, so do not call it from the raft loop or the apply loop.
     */
    default @Nullable Flow flowOf(Call call) {
        return null;
    }

    /**
     * Admits a <i>short call</i>, one that the event loop serves itself. A connection's short calls
     * are counted in batches, and only the last call of each batch takes a turn, for all of them;
     * see {@link ShortCallBatch}.
     */
    default boolean admitShortOrWait(Permit permit, Flow flow, long cost, boolean isExempt) {
        return true;
    }

    /**
     * Looks up the flow of a short request on a stream, and counts the request like a short call.
     */
    default boolean admitShortOrWait(Permit permit, long cost, boolean isExempt) {
        Flow flow = flowOf(permit.call());
        return flow == null || admitShortOrWait(permit, flow, cost, isExempt);
    }

    /** Whether any rate limits apply to this store. */
    default boolean hasLimits() {
        return false;
    }

    /**
     * Counts a request against its rate limits. A unary call's response counts too.
     *
     * @param request is decoded only if a limit needs its keys
     * @param bytes the size of the request
     * @param bytesHeldMax how much memory the keyspace's delayed requests may take together
     */
    default boolean passLimitsOrWait(
            Permit permit, Supplier<? extends Message> request, int bytes, long bytesHeldMax) {
        return true;
    }

    /**
     * Counts a request against its rate limits, and blocks until it may go on. Returns a function
     * to which the caller passes the size of the responses.
     *
     * @throws RefusedException if the wait would be too long
     */
    default LongConsumer awaitLimits(Call call, Message request)
            throws RefusedException, InterruptedException {
        return _ -> {};
    }

    /** Asks for a turn on a resource. */
    default boolean takeTurnOrWait(Permit permit, Flow flow, Resource resource, long cost) {
        return true;
    }

    /**
     * Removes this store from the scheduler. Waiting calls get the error that the server has
     * stopped.
     */
    @Override
    default void close() {}
}
