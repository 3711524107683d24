package dev.plinth.server.clients.api;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.clients.status.MetricsHttp;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.DefaultHttpRequest;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpVersion;
import io.netty.util.internal.ThreadExecutorMap;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Anybody may ask for the status pages, so they must not hold up an event loop. */
final class PageFloodTest extends OpenClientPort {
    @Test
    void probeIsAnsweredWhileTheMetricsAreBuilt() throws Exception {
        CompletableFuture<Boolean> isOnLoop = new CompletableFuture<>();
        CompletableFuture<String> page = new CompletableFuture<>();
        endpoints.filterMetricsWith(_ -> {
            isOnLoop.complete(ThreadExecutorMap.currentExecutor() != null);
            return page.join();
        });
        var scrape =
                http.sendAsync(
                        HttpRequest.newBuilder(uri("/metrics")).build(), BodyHandlers.ofString());
        try {
            assertThat(isOnLoop.get()).as("built on the event loop").isFalse();
            assertThat(send("GET", "/livez", "").body()).isEqualTo("ok\n");
        } finally {
            page.complete("up 1\n");
        }
        assertThat(scrape.get().body()).isEqualTo("up 1\n");
    }

    @Test
    void requestsToTheMetricsPortTakeTurnsAndProbesPassThem() {
        MetricsHttp port = new MetricsHttp(endpoints, MetricsHttp.Interceptor.NONE);
        EmbeddedChannel channel = new EmbeddedChannel();
        assertThat(IntStream.range(0, 100).filter(_ -> begins(port, channel, "/metrics")).count())
                .isEqualTo(8);
        assertThat(begins(port, channel, "/livez")).isTrue();
        channel.finishAndReleaseAll();
    }

    private static boolean begins(MetricsHttp port, EmbeddedChannel channel, String path) {
        return port.takeTurnOrWait(
                new DefaultHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.GET, path),
                channel.eventLoop(),
                () -> true);
    }
}
