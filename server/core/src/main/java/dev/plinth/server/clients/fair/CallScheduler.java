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
 * Takes the calls of one store, the main one or a keyspace, through the process's {@link Fairness}.
 * Any thread. A method whose name ends in {@code OrWait} returns true if the call may go on now.
 * Otherwise, it has refused the call, or resumes it later. The defaults let everything pass.
 */
public interface CallScheduler extends UnaryScheduler, AutoCloseable {
    /** For services that are not scheduled. */
    CallScheduler NONE = new CallScheduler() {};

    /** The scheduler, in which further keyspaces open their shares. */
    default Fairness fairness() {
        throw new IllegalStateException("these services have no scheduler");
    }

    /** Whether somebody could suffer from a flood now, so that calls may have to wait. */
    default boolean isContended() {
        return false;
    }

    /**
     * Who makes a call; null if calls are not scheduled. It may check a token, so do not ask within
     * a turn of the raft or apply loop.
     */
    default @Nullable Flow flowOf(Call call) {
        return null;
    }

    /** Counts work that the event loop does itself. Now and again, that takes a turn. */
    default boolean admitShortOrWait(Permit permit, Flow flow, long cost, boolean isExempt) {
        return true;
    }

    /** The same for a request on a stream. */
    default boolean admitShortOrWait(Permit permit, long cost, boolean isExempt) {
        Flow flow = flowOf(permit.call());
        return flow == null || admitShortOrWait(permit, flow, cost, isExempt);
    }

    default boolean hasLimits() {
        return false;
    }

    /**
     * Counts a request against its rate limits. A unary call's response counts too.
     *
     * @param request is decoded only if a limit needs its keys
     * @param bytesHeldMax how much memory the keyspace's delayed requests may take together
     */
    default boolean passLimitsOrWait(
            Permit permit, Supplier<? extends Message> request, int bytes, long bytesHeldMax) {
        return true;
    }

    /** The same for a thread that may block. Returns what counts the bytes of the responses. */
    default LongConsumer awaitLimits(Call call, Message request)
            throws RefusedException, InterruptedException {
        return _ -> {};
    }

    /** Asks for a turn on a resource. */
    default boolean takeTurnOrWait(Permit permit, Flow flow, Resource resource, long cost) {
        return true;
    }

    /** Ends the share of this store. Waiting calls get the error that the server has stopped. */
    @Override
    default void close() {}
}
