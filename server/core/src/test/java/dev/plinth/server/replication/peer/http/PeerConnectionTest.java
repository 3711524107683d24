package dev.plinth.server.replication.peer.http;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.observability.Log;
import dev.plinth.server.testing.QuietLog;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import org.junit.jupiter.api.Test;

class PeerConnectionTest {
    /**
     * A message stream waits for this, so without it the rest of a long queue would stay behind.
     */
    @Test
    void laterHandlersLearnThatThereIsRoomAgain() {
        int[] signals = {0};
        EmbeddedChannel channel =
                new EmbeddedChannel(
                        new PeerConnection(new NoRequests()),
                        new ChannelInboundHandlerAdapter() {
                            @Override
                            public void channelWritabilityChanged(ChannelHandlerContext context) {
                                signals[0]++;
                            }
                        });
        channel.pipeline().fireChannelWritabilityChanged();
        assertThat(signals[0]).isEqualTo(1);
        var _ = channel.close();
    }

    private static final class NoRequests implements PeerRequests {
        @Override
        public RequestBody route(PeerExchange exchange) {
            throw new AssertionError("no requests here");
        }

        @Override
        public Log log() {
            return QuietLog.create();
        }
    }
}
