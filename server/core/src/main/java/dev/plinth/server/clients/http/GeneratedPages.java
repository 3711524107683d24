package dev.plinth.server.clients.http;

import dev.plinth.server.clients.json.JsonMapping;
import dev.plinth.server.tls.RemoteIdentity;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.QueryStringDecoder;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Serves a fixed set of HTTP paths. For each request, it calls the path's function on a background
 * thread to create the page.
 */
public final class GeneratedPages implements DispatchedHttp {
    /** The response for one path, with its HTTP status code. */
    public record Page(int status, String contentType, String text) {}

    private final Map<String, Supplier<Page>> pages;
    private final Executor background;

    /**
     * @param pages create the pages, by path; they may block
     */
    public GeneratedPages(Map<String, Supplier<Page>> pages, Executor background) {
        this.pages = Map.copyOf(pages);
        this.background = background;
    }

    @Override
    public Exchange dispatch(
            HttpRequest request,
            HttpResponder response,
            Executor loop,
            @Nullable RemoteIdentity identity) {
        Supplier<Page> maker = pages.get(new QueryStringDecoder(request.uri()).path());
        if (maker == null) {
            HttpConnection.refuse(response, HttpResponseStatus.NOT_FOUND, "404 page not found\n");
        } else {
            background.execute(() -> respond(response, maker));
        }
        return HttpConnection.IgnoredBody.INSTANCE;
    }

    private static void respond(HttpResponder response, Supplier<Page> maker) {
        Page page = maker.get();
        response.respond(
                HttpResponseStatus.valueOf(page.status()),
                page.contentType(),
                JsonMapping.utf8(page.text()));
    }
}
