package dev.plinth.server.clients.http;

import dev.plinth.server.clients.json.JsonMapping;
import dev.plinth.server.threads.EventLoopThrottle;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * A page that is costly to build, and that anybody may ask for. It is built off the event loops,
 * once for all requests that are waiting. A request that arrives during a build waits for the next
 * one, so no response is older than its request.
 *
 * <p>The event loops send a few responses in each round. The next build begins after the last of
 * them, so that only one copy of the page waits to be sent. Any thread.
 */
public final class SharedPage {
    private final Executor builder;
    private final Supplier<Consumer<HttpResponder>> build;
    private final EventLoopThrottle throttle = RequestThrottle.newThrottle();

    /** The requests for the next build. Guarded by {@code this}, as is {@link #isBusy}. */
    private List<HttpResponder> waiting = new ArrayList<>();

    /** True from when a build is queued until its last response. */
    private boolean isBusy;

    /**
     * @param build runs on {@code builder}, and returns what sends the page as one response. If it
     *     throws, the requests get the status 500
     */
    public SharedPage(Executor builder, Supplier<Consumer<HttpResponder>> build) {
        this.builder = builder;
        this.build = build;
    }

    /** Returns what sends a text as one response. */
    public static Consumer<HttpResponder> text(
            HttpResponseStatus status, String contentType, String text) {
        byte[] body = JsonMapping.utf8(text);
        return response -> response.respond(status, contentType, body);
    }

    /** Responds with the next build of the page. */
    public void serve(HttpResponder response) {
        synchronized (this) {
            waiting.add(response);
            if (isBusy) {
                return;
            }
            isBusy = true;
        }
        queueBuild();
    }

    private void queueBuild() {
        try {
            builder.execute(this::buildAndSend);
        } catch (RejectedExecutionException _) {
            sendToAll(
                    takeWaiting(),
                    text(HttpResponseStatus.SERVICE_UNAVAILABLE, HttpResponder.TEXT, "stopping\n"));
        }
    }

    private synchronized List<HttpResponder> takeWaiting() {
        List<HttpResponder> taken = waiting;
        waiting = new ArrayList<>();
        return taken;
    }

    private void buildAndSend() {
        List<HttpResponder> responses = takeWaiting();
        Consumer<HttpResponder> page;
        try {
            page = build.get();
        } catch (RuntimeException | Error e) {
            page = text(HttpResponseStatus.INTERNAL_SERVER_ERROR, HttpResponder.TEXT, e + "\n");
        }
        sendToAll(responses, page);
    }

    private void sendToAll(List<HttpResponder> responses, Consumer<HttpResponder> page) {
        AtomicInteger unsent = new AtomicInteger(responses.size());
        Runnable countSent =
                () -> {
                    if (unsent.decrementAndGet() == 0) {
                        continueOrRest();
                    }
                };
        for (HttpResponder response : responses) {
            try {
                response.runInTurn(
                        throttle,
                        () -> {
                            try {
                                page.accept(response);
                            } finally {
                                countSent.run();
                            }
                        });
            } catch (RejectedExecutionException _) {
                // The event loop has ended, and has closed the connection.
                countSent.run();
            }
        }
    }

    private void continueOrRest() {
        synchronized (this) {
            if (waiting.isEmpty()) {
                isBusy = false;
                return;
            }
        }
        queueBuild();
    }
}
