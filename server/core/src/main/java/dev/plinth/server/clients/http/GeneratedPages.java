package dev.plinth.server.clients.http;

import dev.plinth.server.tls.RemoteIdentity;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.QueryStringDecoder;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Serves a fixed set of HTTP paths. It calls a path's function on a background thread to create the
 * page, once for all requests that wait for it.
 */
public final class GeneratedPages implements DispatchedHttp {
    /** The response for one path, with its HTTP status code. */
    public record Page(int status, String contentType, String text) {}

    private final Map<String, SharedPage> pages = new HashMap<>();

    /**
     * @param pages create the pages, by path; they may block
     */
    public GeneratedPages(Map<String, Supplier<Page>> pages, Executor background) {
        pages.forEach((path, maker) -> this.pages.put(path, share(maker, background)));
    }

    @Override
    public Exchange dispatch(
            HttpRequest request,
            HttpResponder response,
            Executor loop,
            @Nullable RemoteIdentity identity) {
        SharedPage page = pages.get(new QueryStringDecoder(request.uri()).path());
        if (page == null) {
            HttpConnection.refuse(response, HttpResponseStatus.NOT_FOUND, "404 page not found\n");
        } else {
            page.serve(response);
        }
        return HttpConnection.IgnoredBody.INSTANCE;
    }

    private static SharedPage share(Supplier<Page> maker, Executor background) {
        return new SharedPage(
                background,
                () -> {
                    Page page = maker.get();
                    return SharedPage.text(
                            HttpResponseStatus.valueOf(page.status()),
                            page.contentType(),
                            page.text());
                });
    }
}
