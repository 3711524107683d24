package dev.plinth.server.clients.gateway;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.Message;
import dev.plinth.server.clients.http.DispatchedHttp;
import dev.plinth.server.clients.http.Exchange;
import dev.plinth.server.clients.http.HttpConnection;
import dev.plinth.server.clients.http.HttpResponder;
import dev.plinth.server.clients.json.JsonMapping;
import dev.plinth.server.clients.json.JsonResponses;
import dev.plinth.server.clients.json.JsonShape;
import dev.plinth.server.clients.json.JsonSyntaxException;
import dev.plinth.server.clients.status.WebConsole;
import dev.plinth.server.tls.RemoteIdentity;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusException;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.security.MessageDigest;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Serves the web console outside a member, for {@code plinth ctl console}. It passes the page's
 * requests on to a member, with the credentials of whoever started the command, so the browser
 * needs none.
 *
 * <p>Other users of the machine and other web pages can reach its port too. So every request for
 * data must carry a secret key in a header, and only requests that change nothing are passed on.
 */
public final class ConsoleRelay implements DispatchedHttp {
    /** The member whose console this is. Its methods may block. */
    public interface Upstream {
        /** Makes a unary call. */
        Message call(MethodDescriptor<Message, Message> method, Message request)
                throws StatusException;

        /** Returns the body of a page, such as {@code /metrics}, whatever its HTTP status is. */
        byte[] page(String pathAndQuery) throws IOException;

        /** Returns the page {@code /metrics} of another member of the same cluster. */
        byte[] metricsOf(long memberId) throws IOException;
    }

    private interface Page {
        byte[] read() throws IOException;
    }

    /**
     * The header with the secret key. The key is not in a cookie, because a browser would also send
     * that to the other ports of this machine.
     */
    private static final String KEY_HEADER = "Plinth-Console-Key";

    private static final Set<String> ALLOWED_CALLS =
            Set.of(
                    "/v3/maintenance/status",
                    "/v3/cluster/member/list",
                    "/v3/kv/range",
                    "/v3/lease/leases",
                    "/v3/lease/timetolive",
                    "/v3/plinth/du",
                    "/v3/plinth/top",
                    "/v3/plinth/doctor");

    private static final Set<String> ALLOWED_PAGES =
            Set.of("/metrics", "/readyz?verbose", "/livez?verbose", "/livez/disk_stall?verbose");

    private static final Pattern MEMBER_METRICS =
            Pattern.compile("/members/([0-9a-f]{1,16})/metrics");

    private static final String JSON = "application/json";
    private static final int BODY_BYTES_MAX = 4 << 20;

    private final WebConsole files = new WebConsole();
    private final JsonShape.Cache shapes = new JsonShape.Cache();
    private final Upstream member;
    private final byte[] secretKey;
    private final Executor background;

    /**
     * @param secretKey must be unpredictable
     * @param background runs the requests to the member
     * @throws IOException if the console's files are missing from the program
     */
    public ConsoleRelay(Upstream member, String secretKey, Executor background) throws IOException {
        this.member = member;
        this.secretKey = secretKey.getBytes(UTF_8);
        this.background = background;
    }

    @Override
    public Exchange dispatch(
            HttpRequest request,
            HttpResponder response,
            Executor loop,
            @Nullable RemoteIdentity identity) {
        String uri = request.uri();
        // The console's own files need no key.
        if (files.handle(request.method(), uri, response)) {
            return HttpConnection.IgnoredBody.INSTANCE;
        }
        Matcher metrics = MEMBER_METRICS.matcher(uri);
        response.header("Cache-Control", "no-store");
        response.header("X-Content-Type-Options", "nosniff");
        if (!MessageDigest.isEqual(
                secretKey, request.headers().get(KEY_HEADER, "").getBytes(UTF_8))) {
            HttpConnection.refuse(
                    response,
                    HttpResponseStatus.FORBIDDEN,
                    "Open the whole address that plinth ctl console has printed.\n");
        } else if (request.method().equals(HttpMethod.POST) && ALLOWED_CALLS.contains(uri)) {
            return new CallExchange(
                    HttpGateway.asMessageMethod(Objects.requireNonNull(GatewayRoutes.method(uri))),
                    response);
        } else if (request.method().equals(HttpMethod.GET) && ALLOWED_PAGES.contains(uri)) {
            background.execute(() -> relayPage(() -> member.page(uri), response));
        } else if (request.method().equals(HttpMethod.GET) && metrics.matches()) {
            long id = Long.parseUnsignedLong(metrics.group(1), 16);
            background.execute(() -> relayPage(() -> member.metricsOf(id), response));
        } else {
            HttpConnection.refuse(response, HttpResponseStatus.NOT_FOUND, "404 page not found\n");
        }
        return HttpConnection.IgnoredBody.INSTANCE;
    }

    private static void relayPage(Page page, HttpResponder response) {
        try {
            response.respond(HttpResponseStatus.OK, HttpResponder.TEXT, page.read());
        } catch (IOException e) {
            response.respond(
                    HttpResponseStatus.BAD_GATEWAY,
                    HttpResponder.TEXT,
                    JsonMapping.utf8(e.getMessage() + "\n"));
        }
    }

    private void relayCall(
            MethodDescriptor<Message, Message> method, byte[] document, HttpResponder response) {
        try {
            var requestMarshaller =
                    (MethodDescriptor.PrototypeMarshaller<Message>) method.getRequestMarshaller();
            Message result =
                    member.call(
                            method,
                            JsonMapping.parse(
                                    document,
                                    Objects.requireNonNull(
                                            requestMarshaller.getMessagePrototype())));
            JsonResponses json =
                    new JsonResponses(result.getDescriptorForType(), /* isStream= */ false, shapes);
            response.respond(HttpResponseStatus.OK, JSON, json.toJson(result.toByteArray()));
        } catch (JsonSyntaxException e) {
            fail(response, e.status());
        } catch (StatusException e) {
            fail(response, e.getStatus());
        } catch (IOException | RuntimeException e) {
            fail(response, Status.INTERNAL.withDescription(String.valueOf(e)));
        }
    }

    private static void fail(HttpResponder response, Status status) {
        response.respond(
                HttpStatus.of(status.getCode()), JSON, JsonMapping.utf8(JsonMapping.error(status)));
    }

    /** Collects the JSON body of a request, and then relays the call. */
    private final class CallExchange implements Exchange {
        private final MethodDescriptor<Message, Message> method;
        private final HttpResponder response;
        private final ByteArrayOutputStream document = new ByteArrayOutputStream();
        private boolean isTooLarge;

        CallExchange(MethodDescriptor<Message, Message> method, HttpResponder response) {
            this.method = method;
            this.response = response;
        }

        @Override
        public void content(ByteBuf bytes) {
            isTooLarge |= document.size() + bytes.readableBytes() > BODY_BYTES_MAX;
            if (!isTooLarge) {
                document.writeBytes(ByteBufUtil.getBytes(bytes));
            }
        }

        @Override
        public boolean wantsMore() {
            return true;
        }

        @Override
        public void end() {
            if (isTooLarge) {
                fail(
                        response,
                        Status.RESOURCE_EXHAUSTED.withDescription("the request is too large"));
            } else {
                background.execute(() -> relayCall(method, document.toByteArray(), response));
            }
        }

        @Override
        public void writable() {}

        @Override
        public void aborted() {}
    }
}
