package dev.plinth.server.clients.fair;

import com.google.protobuf.Message;
import dev.plinth.server.clients.call.Gate;
import dev.plinth.server.clients.call.TurnTaker;
import dev.plinth.server.fair.Lane;
import dev.plinth.server.fair.Party;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.result.RefusedException;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * How the services of one keyspace reach the process's {@link Fairness}. Any thread. A method that
 * returns false has refused the call, or lets it go on later. The defaults let everything pass.
 */
public interface KeyspaceShare extends Gate, AutoCloseable {
    /** For services that are not scheduled. */
    KeyspaceShare NONE = new KeyspaceShare() {};

    /** The scheduler, in which further keyspaces open their shares. */
    default Fairness fairness() {
        throw new IllegalStateException("these services have no scheduler");
    }

    /** Whether somebody could suffer from a flood now, so that calls may have to wait. */
    default boolean isGuarding() {
        return false;
    }

    /**
     * Who makes a call; null if calls are not scheduled. It may check a token, so do not ask within
     * a turn of the raft or apply loop.
     */
    default @Nullable Party partyOf(Call call) {
        return null;
    }

    /** Counts work that the event loop does itself. Now and again, that takes a turn. */
    default boolean passesToll(TurnTaker call, Party party, long cost, boolean isVital) {
        return true;
    }

    /** The same for a request on a stream. */
    default boolean passesToll(TurnTaker stream, long cost, boolean isVital) {
        Party party = partyOf(stream.call());
        return party == null || passesToll(stream, party, cost, isVital);
    }

    default boolean hasLimits() {
        return false;
    }

    /**
     * Counts a request against its limits. A unary call's response counts too.
     *
     * @param request is decoded only if a limit needs its keys
     * @param bytesHeldMax how much memory the keyspace's delayed requests may take together
     */
    default boolean passesLimits(
            TurnTaker call, Supplier<? extends Message> request, int bytes, long bytesHeldMax) {
        return true;
    }

    /** The same for a thread that may block. Returns what counts the bytes of the responses. */
    default LongConsumer awaitLimits(Call call, Message request)
            throws RefusedException, InterruptedException {
        return _ -> {};
    }

    /** Lets a call enter a lane. */
    default boolean takeTurn(TurnTaker call, Party party, Lane lane, long cost) {
        return true;
    }

    /** Leaves the scheduler. Waiting calls get the error that the server has stopped. */
    @Override
    default void close() {}
}
