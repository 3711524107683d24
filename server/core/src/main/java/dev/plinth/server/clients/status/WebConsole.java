package dev.plinth.server.clients.status;

import dev.plinth.server.clients.http.HttpResponder;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.io.IOException;
import java.io.InputStream;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The page at {@code /console}. It consists of a few files, which are read once. The page gets all
 * its data from the JSON gateway and the HTTP endpoints like any other client, with the token of
 * the logged-in user. So it can do nothing that this user may not do, and it sends no requests that
 * change anything. Its headers tell the browser to load nothing from other sites.
 */
public final class WebConsole implements HttpPages {
    private record Asset(String type, byte[] content) {}

    private static final String CONTENT_SECURITY_POLICY =
            "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self';"
                    + " img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

    private static final String HTML = "text/html; charset=utf-8";
    private static final String CSS = "text/css; charset=utf-8";
    private static final String SCRIPT = "text/javascript; charset=utf-8";
    private static final String PAGE = "/console";
    private static final List<String> SCRIPTS =
            List.of(
                    "console",
                    "calls",
                    "disks",
                    "insight",
                    "keys",
                    "latency",
                    "leases",
                    "metrics",
                    "protobuf",
                    "values",
                    "view");

    private final Map<String, Asset> assets = new HashMap<>();

    /**
     * Reads the files.
     *
     * @throws IOException if files are missing from the program
     */
    public WebConsole() throws IOException {
        assets.put(PAGE, asset("index.html", HTML));
        assets.put(PAGE + "/console.css", asset("console.css", CSS));
        for (String script : SCRIPTS) {
            assets.put(PAGE + "/" + script + ".js", asset(script + ".js", SCRIPT));
        }
    }

    private static Asset asset(String name, String type) throws IOException {
        try (InputStream in = WebConsole.class.getResourceAsStream("console/" + name)) {
            if (in == null) {
                throw new IOException("the program lacks console/" + name);
            }
            return new Asset(type, in.readAllBytes());
        }
    }

    /** Responds and returns true if the path belongs to this page. */
    @Override
    public boolean handle(HttpMethod method, String path, HttpResponder response) {
        if (HttpRoute.of(path) != HttpRoute.CONSOLE) {
            return false;
        }
        Asset asset = assets.get(path.equals(PAGE + "/") ? PAGE : path);
        if (asset == null || !method.equals(HttpMethod.GET)) {
            return false;
        }
        response.header("Content-Security-Policy", CONTENT_SECURITY_POLICY);
        response.header("X-Content-Type-Options", "nosniff");
        response.header("Referrer-Policy", "no-referrer");
        response.header("Cache-Control", "no-store");
        response.respond(HttpResponseStatus.OK, asset.type(), asset.content());
        return true;
    }
}
