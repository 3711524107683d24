package dev.plinth.server.boot.extension;

import com.google.protobuf.StringValue;
import dev.plinth.server.agent.Agent;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.clients.call.ServerStreamHandler;
import dev.plinth.server.clients.call.UnaryHandler;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.replication.consensus.PeerTransport;
import dev.plinth.server.replication.peer.endpoints.PeerRoute;
import dev.plinth.server.replication.peer.endpoints.PeerRouter;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.state.storage.DirectoryFence;
import io.grpc.MethodDescriptor;
import io.netty.util.concurrent.EventExecutor;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The view of a member that is given to its extensions. It is available once the member's services
 * and peer connections exist.
 */
public interface RunningMember {
    OpenedMember opened();

    ServiceContext services();

    PeerTransport transport();

    /**
     * The event loops of the member's sockets; empty if it has none of its own. The first one
     * serves the other members.
     */
    default Iterable<EventExecutor> eventLoops() {
        return List.of();
    }

    /**
     * Asks each of this member's extensions what it adds to a keyspace's replica, and combines the
     * results into one extension. Returns null if they add nothing. Any thread.
     */
    default @Nullable MemberExtension forKeyspace(KeyspaceHost keyspace) {
        return null;
    }

    /**
     * Keeps older programs off the data directory. Only the main store overrides this; the default
     * throws.
     */
    default DirectoryFence fence() {
        throw new UnsupportedOperationException("a keyspace has no data directory of its own");
    }

    /** Sends requests to the peer ports of other members. */
    PeerHttp http();

    /** Serves a route of the peer port. Call this only from {@link MemberExtension#attach}. */
    void serve(PeerRoute route, PeerRouter.Endpoint endpoint);

    /**
     * Serves one of Plinth's own gRPC methods, the {@link InsightCalls}, to the user root. Call
     * this only from {@link MemberExtension#attach}.
     */
    void serve(
            MethodDescriptor<StringValue, StringValue> method,
            UnaryHandler.Method<StringValue> handler);

    /**
     * Serves a method like the one above, but with a stream of responses. Only the main store has
     * such methods and overrides this; the default throws.
     */
    default void serveStream(
            MethodDescriptor<StringValue, ?> method,
            ServerStreamHandler.Method<StringValue> handler) {
        throw new UnsupportedOperationException(
                "a keyspace serves no " + method.getFullMethodName());
    }

    /**
     * Runs an agent (a loop) until the member stops. If the agent throws, the process ends. In a
     * keyspace, only this replica ends.
     *
     * @return a task that wakes the agent
     */
    Runnable startAgent(Agent agent);

    /**
     * Stops the member, and starts it again in this process. Returns at once. A member that is
     * embedded in another program keeps running instead.
     *
     * @param isRepair whether to report damaged files as the reason
     */
    void startAgain(boolean isRepair);

    /** Stops the member, and ends the process with an error. Returns at once. */
    void fail(Throwable cause);
}
