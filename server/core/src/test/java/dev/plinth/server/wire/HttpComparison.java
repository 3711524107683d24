package dev.plinth.server.wire;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.plinth.server.wire.RandomRequests.Request;
import dev.plinth.server.wire.Wire.Frame;
import dev.plinth.server.wire.Wire.Head;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Sends the same bytes to both members, and compares what comes back: status lines, headers with
 * their spelling, bodies, the borders of chunks and frames, and whether the connection stays open.
 */
final class HttpComparison {
    /**
     * Go sends a response up to this size with its length. For a longer one, either way is fine.
     */
    private static final int BUFFER_BYTES = 2048;

    private static final Set<String> OWN_CONTENT = Set.of("/version", "/metrics");
    private static final String GET = "GET /health HTTP/1.1\r\nHost: a\r\n";
    private static final String POST = "POST /v3/kv/put HTTP/1.1\r\nHost: a\r\n";
    private static final String UPGRADE =
            String.join(
                    "\r\n",
                    " HTTP/1.1",
                    "Host: a",
                    "Connection: keep-alive, Upgrade",
                    "Upgrade: WebSocket",
                    "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==",
                    "");
    private static final String VERSION = "Sec-WebSocket-Version: 13\r\n";

    private static final List<String> REFUSED =
            List.of(
                    GET + "Host: b\r\n\r\n",
                    GET + "No colon\r\n\r\n",
                    GET + "Blank : a\r\n\r\n",
                    GET + "X: a\rb\r\n\r\n",
                    GET + "Expect: more\r\n\r\n",
                    "GET /%zz HTTP/1.1\r\nHost: a\r\n\r\n",
                    POST + "Content-Length: 1\r\nContent-Length: 2\r\n\r\n{}",
                    POST + "Content-Length: +2\r\n\r\n{}",
                    POST + "Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n",
                    POST + "Transfer-Encoding: identity\r\n\r\n",
                    POST
                            + "Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n");

    /** Headers with a place for a token, and whether etcd 3.7 finds it there. */
    private record Carrier(String headers, boolean isValid) {}

    private static final List<Carrier> OF_CALLS =
            List.of(
                    new Carrier("Authorization: %s", true),
                    new Carrier("Authorization: Bearer %s", true),
                    new Carrier("Grpc-Metadata-Token: %s", true),
                    new Carrier("Authorization: no%s", false),
                    new Carrier("Cookie: token=%s", false));
    private static final List<Carrier> OF_SOCKETS =
            List.of(
                    new Carrier("Cookie: a=b; token=%s", true),
                    new Carrier("Cookie: token=\"%s\"", true),
                    new Carrier("Sec-WebSocket-Protocol: Bearer, %s", true),
                    new Carrier("Sec-WebSocket-Protocol: Bearer,%s", true),
                    new Carrier("Sec-WebSocket-Protocol: chat, Bearer, %s", true),
                    new Carrier("Sec-WebSocket-Protocol: Bearer, no\r\nCookie: token=%s", true),
                    new Carrier("Cookie: other=%s", false),
                    new Carrier("Cookie: token=no%s", false));

    private interface Conversation {
        Object over(Wire wire, String endpoint) throws IOException;
    }

    private final Pair pair;
    private final RandomRequests requests;
    private final List<String> differences = new ArrayList<>();

    HttpComparison(Pair pair, RandomGenerator random) {
        this.pair = pair;
        this.requests = new RandomRequests(random);
    }

    List<String> differences() {
        return differences;
    }

    private void compare(String what, Conversation conversation) throws IOException {
        report(
                what,
                run(pair.etcd().endpoint(), conversation),
                pair.plinth().comparable(run(pair.plinth().endpoint(), conversation)));
    }

    private void report(String what, String fromEtcd, String actual) {
        String expected =
                pair.isOld()
                        ? fromEtcd.replace("301 Moved", "307 Moved")
                                .replace("Moved Permanently", "Temporary Redirect")
                        : fromEtcd;
        if (!expected.equals(actual)) {
            differences.add(
                    "%n%s%n  etcd:   %s%n  Plinth: %s"
                            .formatted(shown(what), shown(expected), shown(actual)));
        }
    }

    private static String shown(String text) {
        return text.replaceAll("[\\w+/]{100,}", "...").replace("\r", "\\r").replace("\n", "\\n");
    }

    private static String run(String endpoint, Conversation conversation) throws IOException {
        try (Wire wire = new Wire(endpoint)) {
            try {
                return conversation.over(wire, endpoint).toString();
            } catch (IOException e) {
                return endpoint + ": " + e;
            }
        }
    }

    void randomRequests(int count) throws IOException {
        for (int i = 0; i < count; i++) {
            Request request = requests.next();
            compare(
                    request.text(),
                    (wire, endpoint) ->
                            exchange(wire, request, endpoint.equals(pair.plinth().endpoint())));
        }
    }

    private List<Object> exchange(Wire wire, Request request, boolean isPlinth) throws IOException {
        // etcd answers as soon as the JSON is complete. If it then closes the connection while the
        // last line break is still arriving, the client gets a reset instead of the response.
        for (String part : isPlinth ? request.parts() : List.of(request.text())) {
            wire.send(part);
        }
        List<Object> seen = new ArrayList<>();
        Head head = wire.head();
        if (head.code() == 100) {
            seen.add(head);
            head = wire.head();
        }
        boolean isHead = request.method().equals("HEAD");
        String body = isHead ? "" : String.join("", wire.body(head));
        Map<String, String> headers = comparable(head);
        boolean isOwn = OWN_CONTENT.contains(request.path());
        boolean isLong = body.length() > BUFFER_BYTES - 200 || request.path().equals("/metrics");
        if (isLong) {
            headers.remove("Content-Length");
            headers.remove("Transfer-Encoding");
        }
        boolean isAlive = wire.isAlive();
        if (request.hasBareLines()) {
            // Plinth ends such a connection, so that no request can hide in another one.
            headers.remove("Connection");
            seen.add(isPlinth && isAlive ? "still open" : "");
        } else if (!seen.isEmpty() || (isLong && head.status().startsWith("HTTP/1.0"))) {
            // Go ends the connection without a length, and at times after "100 Continue".
            headers.remove("Connection");
        } else {
            seen.add(isAlive);
        }
        seen.addAll(List.of(head.status(), headers, isOwn ? "" : document(body)));
        return seen;
    }

    private Map<String, String> comparable(Head head) {
        Map<String, String> headers = new TreeMap<>(head.headers());
        headers.computeIfPresent("Date", (_, date) -> date.replaceAll("\\w", "x"));
        // The client has found the end of the body by it.
        headers.computeIfPresent("Content-Length", (_, _) -> "given");
        return headers;
    }

    /** Go's JSON has blanks at random places, and its parser words its complaints differently. */
    private String document(String text) {
        if (!text.startsWith("{")) {
            return text;
        }
        try {
            JsonObject object = JsonParser.parseString(text).getAsJsonObject();
            if (object.has("code")
                    && !object.get("message").getAsString().startsWith("etcdserver")) {
                object.remove("message");
            }
            return object + (text.endsWith("\n") ? "\n" : "");
        } catch (JsonParseException _) {
            return "no document: " + text;
        }
    }

    void malformedRequests() throws IOException {
        for (String request : REFUSED) {
            compare(
                    request,
                    (wire, _) -> {
                        wire.send(request);
                        Head head = wire.head();
                        var _ = wire.body(head);
                        return head.code() + " " + wire.isAlive();
                    });
        }
        for (String request :
                List.of("POST /v3/watch" + UPGRADE + VERSION, "GET /v3/watch" + UPGRADE)) {
            compare(
                    request,
                    (wire, _) -> {
                        wire.send(request + "\r\n");
                        Head head = wire.head();
                        return List.of(
                                head.status(),
                                String.valueOf(head.headers().get("Sec-Websocket-Version")),
                                wire.body(head));
                    });
        }
    }

    /** Several requests in one write, and a client that closes its half after them. */
    void pipelines() throws IOException {
        String request = "GET /livez/nosuch HTTP/1.1\r\nHost: a\r\n\r\n";
        compare(
                "pipelined, then the end of the input",
                (wire, _) -> {
                    wire.send(Wire.post("/version", "", "{}") + "\r\n" + request + request);
                    wire.endInput();
                    List<Object> seen = new ArrayList<>();
                    for (int i = 0; i < 3; i++) {
                        Head head = wire.head();
                        seen.add(List.of(head.status(), wire.body(head)));
                    }
                    seen.add(wire.frame() == null);
                    return seen;
                });
    }

    /** Each message of a watch is one chunk, or one frame. */
    void watches(List<Integer> sizes) throws IOException {
        String create = "{\"create_request\":{\"key\":\"dw==\",\"prev_kv\":true}}";
        List<String> puts =
                sizes.stream()
                        .map(size ->
                                "{\"key\":\"dw==\",\"value\":\"" + requests.value(size) + "\"}")
                        .toList();
        compare(
                "a watch of values of " + sizes + " bytes",
                (wire, endpoint) -> {
                    wire.send(Wire.post("/v3/watch", "", create));
                    Head head = wire.head();
                    List<Object> seen =
                            new ArrayList<>(
                                    List.of(head.status(), comparable(head), message(wire)));
                    for (String put : puts) {
                        var _ = Wire.call(endpoint, "/v3/kv/put", "", put);
                        seen.add(message(wire));
                    }
                    return seen;
                });
        List<String> fragments = requests.cut(create);
        compare(
                "a web socket with values of " + sizes + " bytes",
                (wire, endpoint) -> {
                    wire.send(
                            "GET /v3/watch"
                                    + UPGRADE
                                    + VERSION
                                    + "Sec-WebSocket-Extensions: permessage-deflate\r\n\r\n");
                    List<Object> seen = new ArrayList<>(List.of(wire.head()));
                    for (int i = 0; i < fragments.size(); i++) {
                        wire.sendFrame(
                                (i == 0 ? 1 : 0) | (i == fragments.size() - 1 ? 0x80 : 0),
                                fragments.get(i));
                    }
                    seen.add(frame(wire.frame()));
                    for (String put : puts) {
                        var _ = Wire.call(endpoint, "/v3/kv/put", "", put);
                        seen.add(frame(wire.frame()));
                        wire.sendFrame(Wire.PING, "there?");
                        seen.add(frame(wire.frame()));
                    }
                    wire.sendFrame(Wire.CLOSE, "\u0003\u00e8bye");
                    seen.addAll(List.of(frame(wire.frame()), frame(wire.frame())));
                    return seen;
                });
    }

    /** After a long document, etcd sends the line break as a chunk of its own. */
    private String message(Wire wire) throws IOException {
        String chunk = Objects.requireNonNull(wire.chunk());
        return document(chunk.endsWith("}") ? chunk + wire.chunk() : chunk);
    }

    private String frame(@Nullable Frame frame) {
        return frame == null ? "end" : frame.kind() + " " + document(frame.content());
    }

    /** Call this while authentication is on. */
    void tokens(String login) throws IOException {
        String key = "{\"key\":\"dA==\"}";
        for (Carrier carrier : OF_CALLS) {
            check(
                    carrier,
                    "200 OK",
                    (wire, endpoint) -> {
                        wire.send(
                                Wire.post(
                                        "/v3/kv/range",
                                        carrier.headers().formatted(token(endpoint, login))
                                                + "\r\n",
                                        key));
                        Head head = wire.head();
                        return List.of(
                                head.status(),
                                comparable(head),
                                document(String.join("", wire.body(head))));
                    });
        }
        for (Carrier carrier : OF_SOCKETS) {
            check(
                    carrier,
                    "\"created\":true}",
                    (wire, endpoint) -> {
                        wire.send(
                                "GET /v3/watch"
                                        + UPGRADE
                                        + VERSION
                                        + carrier.headers().formatted(token(endpoint, login))
                                        + "\r\n\r\n");
                        Head head = wire.head();
                        wire.sendFrame(Wire.TEXT, "{\"create_request\":" + key + "}");
                        return List.of(head, frame(wire.frame()));
                    });
        }
    }

    /** 3.5 accepts no token behind the word Bearer, so it is not asked. */
    private void check(Carrier carrier, String success, Conversation conversation)
            throws IOException {
        boolean isAccepted = run(pair.plinth().endpoint(), conversation).contains(success);
        report(
                "accepts " + carrier.headers(),
                String.valueOf(carrier.isValid()),
                String.valueOf(isAccepted));
        if (!pair.isOld() || !carrier.isValid()) {
            compare(carrier.headers(), conversation);
        }
    }

    static String token(String endpoint, String login) throws IOException {
        JsonElement response =
                JsonParser.parseString(Wire.call(endpoint, "/v3/auth/authenticate", "", login));
        return response.getAsJsonObject().get("token").getAsString();
    }
}
