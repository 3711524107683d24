package dev.plinth.server.clients.http;

import static dev.plinth.server.http2.TestClient.fields;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.http2.TestClient;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http2.Http2Settings;
import java.util.ArrayDeque;
import org.junit.jupiter.api.Test;

final class SharedPageTest {
    private final ArrayDeque<Runnable> builder = new ArrayDeque<>();
    private Runnable duringBuild = () -> {};
    private int builds;
    private final SharedPage page =
            new SharedPage(
                    builder::add,
                    () -> {
                        duringBuild.run();
                        return SharedPage.text(HttpResponseStatus.OK, "", "build " + ++builds);
                    });

    private CollectedResponse ask() {
        CollectedResponse response = new CollectedResponse();
        page.serve(response);
        return response;
    }

    @Test
    void requestDuringABuildGetsTheNextOne() {
        CollectedResponse early = ask();
        CollectedResponse late = new CollectedResponse();
        duringBuild = () -> page.serve(late);
        builder.remove().run();
        duringBuild = () -> {};
        builder.remove().run();
        assertThat(early.text()).isEqualTo("build 1");
        assertThat(late.text()).isEqualTo("build 2");
        assertThat(builder).isEmpty();
    }

    @Test
    void failedBuildIsReportedAndTheNextOneRuns() {
        duringBuild =
                () -> {
                    throw new IllegalStateException("broken");
                };
        CollectedResponse failed = ask();
        builder.remove().run();
        duringBuild = () -> {};
        CollectedResponse next = ask();
        builder.remove().run();
        assertThat(failed.text()).contains("broken");
        assertThat(next.text()).isEqualTo("build 1");
    }

    @Test
    void waitingRequestsShareABuildAndAreAnsweredInTurns() {
        HttpConnection.Dispatcher dispatcher =
                (_, response, _, _) -> {
                    page.serve(response);
                    return HttpConnection.IgnoredBody.INSTANCE;
                };
        try (TestClient client =
                new TestClient(
                        TestClient.LENIENT,
                        (stream, head) -> Http2RequestStream.begin(stream, head, dispatcher),
                        _ -> {})) {
            client.preface().settings(new Http2Settings()).exchange();
            for (int id = 1; id < 100; id += 2) {
                client.headers(id, fields(":method", "GET", ":path", "/metrics"), true);
            }
            client.exchange();
            assertThat(builder).hasSize(1);

            duringBuild = () -> page.serve(new CollectedResponse());
            // As a task, so that the embedded loop runs no further round in between.
            boolean[] isNextBuildQueued = {true};
            client.socket()
                    .eventLoop()
                    .execute(() -> {
                        builder.remove().run();
                        isNextBuildQueued[0] = !builder.isEmpty();
                    });
            for (int round = 0; round < 50; round++) {
                ((EmbeddedChannel) client.socket()).runPendingTasks();
                client.exchange();
            }
            assertThat(isNextBuildQueued[0]).as("all were answered in one round").isFalse();
            for (int id = 1; id < 100; id += 2) {
                assertThat(client.body(id)).asString(US_ASCII).isEqualTo("build 1");
            }
            assertThat(builder).hasSize(1);
        }
    }
}
