package dev.plinth.server.clients.http;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.tls.RemoteIdentity;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.channel.socket.ChannelInputShutdownEvent;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.util.concurrent.EventExecutor;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

final class HttpConnectionTest {
    @Test
    void requestWaitsForItsTurnEvenAfterTheClientHasClosedItsHalf() {
        List<BooleanSupplier> line = new ArrayList<>();
        List<String> paths = new ArrayList<>();
        HttpConnection.Dispatcher dispatcher =
                new HttpConnection.Dispatcher() {
                    @Override
                    public boolean takeTurnOrWait(
                            HttpRequest request, EventExecutor loop, BooleanSupplier begin) {
                        line.add(begin);
                        return false;
                    }

                    @Override
                    public Exchange dispatch(
                            HttpRequest request,
                            HttpResponder responder,
                            Executor loop,
                            @Nullable RemoteIdentity identity) {
                        paths.add(request.uri());
                        responder.respond(HttpResponseStatus.OK, "", new byte[0]);
                        return HttpConnection.IgnoredBody.INSTANCE;
                    }
                };
        EmbeddedChannel channel = new EmbeddedChannel();
        HttpPipeline.addHttp1Handlers(channel.pipeline(), dispatcher);
        channel.writeInbound(
                Unpooled.copiedBuffer("GET /a HTTP/1.1\r\n\r\nGET /b HTTP/1.1\r\n\r\n", US_ASCII));
        channel.pipeline().fireUserEventTriggered(ChannelInputShutdownEvent.INSTANCE);
        assertThat(paths).isEmpty();
        assertThat(line).hasSize(1);
        assertThat(line.removeFirst().getAsBoolean()).isTrue();
        assertThat(paths).containsExactly("/a");
        assertThat(line.removeFirst().getAsBoolean()).isTrue();
        assertThat(paths).containsExactly("/a", "/b");
        assertThat(channel.isOpen()).isFalse();
        channel.finishAndReleaseAll();
    }

    /** An empty body is a valid request for many calls, so a broken one must not look like it. */
    @Test
    void malformedBodyIsNotHandledAsAnEmptyOne() {
        List<String> events = new ArrayList<>();
        Exchange recorder =
                new Exchange() {
                    @Override
                    public void content(ByteBuf bytes) {
                        events.add("content");
                    }

                    @Override
                    public boolean wantsMore() {
                        return true;
                    }

                    @Override
                    public void end() {
                        events.add("end");
                    }

                    @Override
                    public void writable() {}

                    @Override
                    public void aborted() {
                        events.add("aborted");
                    }
                };
        EmbeddedChannel channel = new EmbeddedChannel();
        HttpPipeline.addHttp1Handlers(channel.pipeline(), (_, _, _, _) -> recorder);
        channel.writeInbound(
                Unpooled.copiedBuffer(
                        "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\nxyz\r\n", US_ASCII));
        assertThat(events).containsExactly("aborted");
        assertThat(channel.isOpen()).isFalse();
        channel.finishAndReleaseAll();
    }
}
