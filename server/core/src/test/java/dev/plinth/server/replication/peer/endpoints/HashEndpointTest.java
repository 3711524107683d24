package dev.plinth.server.replication.peer.endpoints;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.peer.http.PeerConnection;
import dev.plinth.server.replication.peer.http.PeerExchange;
import dev.plinth.server.replication.peer.http.PeerRequests;
import dev.plinth.server.replication.peer.http.RequestBody;
import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.QuietLog;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.DefaultFullHttpRequest;
import io.netty.handler.codec.http.FullHttpResponse;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpVersion;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Queue;
import org.junit.jupiter.api.Test;

/** Asks for a hash of keys that cannot be read. */
class HashEndpointTest {
    private final Queue<Runnable> background = new ArrayDeque<>();
    private RuntimeException fault = new IllegalStateException("page 7 is damaged");
    private final HashEndpoint endpoint =
            new HashEndpoint(
                    new FakeMember(),
                    _ -> {
                        throw fault;
                    },
                    background::add);

    private final class OnlyHashes implements PeerRequests {
        @Override
        public RequestBody route(PeerExchange exchange) {
            return endpoint.begin(exchange);
        }

        @Override
        public Log log() {
            return QuietLog.create();
        }
    }

    private EmbeddedChannel ask() {
        EmbeddedChannel channel = new EmbeddedChannel(new PeerConnection(new OnlyHashes()));
        var request =
                new DefaultFullHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.GET, HashEndpoint.PATH);
        request.content().writeBytes("{\"revision\":3}".getBytes(StandardCharsets.UTF_8));
        channel.writeInbound(request);
        return channel;
    }

    @Test
    void closedStoreIsNoFault() {
        fault = new DatabaseException.NotOpen();
        EmbeddedChannel channel = ask();
        background.remove().run();
        channel.runPendingTasks();

        FullHttpResponse response = channel.readOutbound();
        assertThat(response.status().code()).isEqualTo(503);
        response.release();
        channel.finishAndReleaseAll();
    }

    @Test
    void failureIsAnsweredAtOnce() {
        EmbeddedChannel channel = ask();
        assertThatIllegalStateException().isThrownBy(background.remove()::run);
        channel.runPendingTasks();

        FullHttpResponse response = channel.readOutbound();
        assertThat(response.status().code()).isEqualTo(500);
        assertThat(response.content().toString(StandardCharsets.UTF_8))
                .isEqualTo("page 7 is damaged\n");
        response.release();
        channel.finishAndReleaseAll();
    }
}
