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
import io.grpc.MethodDescriptor;
import io.netty.util.concurrent.EventExecutor;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A member as an extension sees it once the member's services and its connections to the other
 * members exist.
 */
public interface RunningMember {
    OpenedMember opened();

    ServiceContext services();

    PeerTransport transport();

    /**
     * The event loops of the member's sockets; empty if it has none of its own. The first one
     * serves the other members.
     */
    default Iterable<EventExecutor> sockets() {
        return List.of();
    }

    /**
     * Returns the combined extension that this member's extensions add to one replica of a
     * keyspace; null if they add nothing. Any thread.
     */
    default @Nullable MemberExtension forKeyspace(KeyspaceHost keyspace) {
        return null;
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
    Runnable run(Agent agent);

    /**
     * Stops the member, and starts the next one in this process. Returns at once. A member inside
     * another program keeps running.
     *
     * @param isRepair whether the log names damaged files as the reason
     */
    void startAgain(boolean isRepair);

    /** Stops the member, and ends the process with an error. Returns at once. */
    void fail(Throwable cause);
}
