package dev.plinth.server.clients.gateway;

import static java.nio.charset.StandardCharsets.US_ASCII;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.clients.call.Client;
import dev.plinth.server.clients.http.CleanPath;
import dev.plinth.server.clients.http.DispatchedHttp;
import dev.plinth.server.clients.http.Exchange;
import dev.plinth.server.clients.http.HttpConnection;
import dev.plinth.server.clients.http.HttpResponder;
import dev.plinth.server.clients.http.RequestThrottle;
import dev.plinth.server.clients.json.JsonMapping;
import dev.plinth.server.clients.json.JsonResponses;
import dev.plinth.server.clients.json.JsonShape;
import dev.plinth.server.clients.json.JsonSyntaxException;
import dev.plinth.server.clients.local.LocalServices;
import dev.plinth.server.clients.status.HttpPages;
import dev.plinth.server.clients.status.StatusEndpoints;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.tls.RemoteIdentity;
import dev.plinth.text.JsonStrings;
import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.PrototypeMarshaller;
import io.grpc.Status;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.HttpUtil;
import io.netty.handler.codec.http.QueryStringDecoder;
import io.netty.util.concurrent.EventExecutor;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Routes each HTTP request on the client port: to a {@link GatewayCall} for the JSON API below
 * {@code /v3/}, to the console and debug pages, or to the endpoints for health and metrics. It also
 * checks the {@code Host} header, adds the headers for CORS, and limits how many HTTP/1.1 requests
 * begin in each round of an event loop.
 */
public final class HttpGateway implements DispatchedHttp {
    private static final String JSON = "application/json";
    private static final String METADATA_PREFIX = "grpc-metadata-";
    private static final Pattern METADATA_NAME = Pattern.compile("[0-9a-z_.-]+");
    private static final Pattern TIMEOUT = Pattern.compile("[0-9]{1,18}[HMSmun]");

    private final LocalServices services;
    private final StatusEndpoints endpoints;
    private final HttpOptions options;
    private final BooleanSupplier isAuthEnabled;
    private final JsonDialect dialect;
    private final List<HttpPages> extraPages;
    private final JsonShape.Cache shapes = new JsonShape.Cache();
    private final RequestThrottle throttle = new RequestThrottle();
    private final Executor responseWriters;
    private final Executor parsers;

    /**
     * @param extraPages serve further paths, such as the console and the debug pages
     * @param responseWriters writes long responses as fast as their receivers accept them; virtual
     *     threads
     * @param parsers parses long requests; platform threads
     */
    public HttpGateway(
            LocalServices services,
            StatusEndpoints endpoints,
            HttpOptions options,
            BooleanSupplier isAuthEnabled,
            List<HttpPages> extraPages,
            Executor responseWriters,
            Executor parsers) {
        this.responseWriters = responseWriters;
        this.parsers = parsers;
        this.extraPages = List.copyOf(extraPages);
        this.services = services;
        this.endpoints = endpoints;
        this.dialect = new JsonDialect(() -> endpoints.runsAs(CompatVersion.V3_5));
        this.options = options;
        this.isAuthEnabled = isAuthEnabled;
    }

    /**
     * Converts a request and a response, so that the first client does not wait for classes to
     * load.
     */
    public static void warmUp() throws IOException {
        try {
            byte[] request = JsonMapping.utf8("{\"key\":\"aw==\",\"limit\":1}");
            var _ = JsonMapping.parse(request, RangeRequest.getDefaultInstance());
        } catch (JsonSyntaxException e) {
            throw new IOException(e);
        }
        var _ =
                new JsonResponses(
                                RangeResponse.getDescriptor(),
                                /* isStream= */ false,
                                new JsonShape.Cache())
                        .toJson(RangeResponse.newBuilder().setCount(1).build().toByteArray());
    }

    @Override
    public boolean takeTurnOrWait(HttpRequest request, EventExecutor loop, BooleanSupplier begin) {
        return throttle.takeTurnOrWait(request, loop, begin);
    }

    @Override
    public Exchange dispatch(
            HttpRequest request,
            HttpResponder response,
            Executor loop,
            @Nullable RemoteIdentity identity) {
        if (request.method().equals(HttpMethod.OPTIONS) && request.uri().equals("*")) {
            // Load balancers ask this about the server as a whole.
            response.respond(HttpResponseStatus.OK, /* contentType= */ "", new byte[0]);
            return HttpConnection.IgnoredBody.INSTANCE;
        }
        String host = hostName(request.headers().get(HttpHeaderNames.HOST));
        // The identity is null without TLS, and only then does the whitelist of hosts apply.
        if (identity == null && !options.allowsHost(host)) {
            HttpConnection.refuse(
                    response,
                    HttpResponseStatus.MISDIRECTED_REQUEST,
                    unknownHostMessage(host) + "\n");
            return HttpConnection.IgnoredBody.INSTANCE;
        }
        addCorsHeaders(request, response);
        if (request.method().equals(HttpMethod.OPTIONS)) {
            response.respond(HttpResponseStatus.OK, /* contentType= */ "", new byte[0]);
            return HttpConnection.IgnoredBody.INSTANCE;
        }
        QueryStringDecoder uri = new QueryStringDecoder(request.uri());
        if (CleanPath.redirectIfUnclean(request.method(), uri, response)) {
            return HttpConnection.IgnoredBody.INSTANCE;
        }
        String path = uri.path();
        if (options.gatewayEnabled() && GatewayRoutes.PREFIX.equals(path + "/")) {
            CleanPath.redirect(GatewayRoutes.PREFIX, request.method(), uri, response);
            return HttpConnection.IgnoredBody.INSTANCE;
        }
        if (options.gatewayEnabled() && GatewayRoutes.isGatewayPath(path)) {
            if (identity != null && certificateIdentifiesUser(identity)) {
                HttpConnection.refuse(
                        response,
                        HttpResponseStatus.BAD_REQUEST,
                        "CommonName of client sending a request against gateway will be"
                                + " ignored and not used as expected\n");
                return HttpConnection.IgnoredBody.INSTANCE;
            }
            Origin origin =
                    Origin.of(response.client(), identity == null ? "" : identity.commonName());
            return startGatewayCall(request, origin, path, response, loop);
        }
        for (HttpPages site : extraPages) {
            if (site.handle(request.method(), path, response)) {
                return HttpConnection.IgnoredBody.INSTANCE;
            }
        }
        if (!endpoints.handle(request.method(), uri, request.headers(), response)) {
            HttpConnection.refuse(response, HttpResponseStatus.NOT_FOUND, "404 page not found\n");
        }
        return HttpConnection.IgnoredBody.INSTANCE;
    }

    /**
     * Returns the maximum message size for a web socket, or 0 if the request may not open one. Any
     * path below the prefix of the gateway may open one, even an unknown path. As in etcd, errors
     * are then sent over the socket.
     */
    @Override
    public int webSocketBytesMax(HttpRequest request, @Nullable RemoteIdentity identity) {
        String path = new QueryStringDecoder(request.uri()).path();
        boolean isAllowed =
                options.gatewayEnabled()
                        && GatewayRoutes.isGatewayPath(path)
                        && CleanPath.of(path).equals(path)
                        && (identity == null
                                ? options.allowsHost(
                                        hostName(request.headers().get(HttpHeaderNames.HOST)))
                                : !certificateIdentifiesUser(identity));
        return isAllowed ? GatewayCall.documentBytesMax(options.messageBytesMax()) : 0;
    }

    /**
     * Whether a client's certificate would identify a user on a gRPC call. The gateway refuses such
     * a client, as etcd does, because it authenticates only by token and would silently ignore that
     * user.
     */
    private boolean certificateIdentifiesUser(RemoteIdentity identity) {
        return options.certificateIdentifiesUser()
                && !identity.commonName().isEmpty()
                && isAuthEnabled.getAsBoolean();
    }

    private Exchange startGatewayCall(
            HttpRequest request,
            Origin origin,
            String path,
            HttpResponder response,
            Executor loop) {
        MethodDescriptor<?, ?> method = GatewayRoutes.method(path);
        if (method == null) {
            refuse(
                    response,
                    HttpResponseStatus.NOT_FOUND,
                    Status.NOT_FOUND.withDescription("Not Found"));
            return HttpConnection.IgnoredBody.INSTANCE;
        }
        if (!request.method().equals(HttpMethod.POST)) {
            refuse(
                    response,
                    dialect.wrongMethodStatus(),
                    Status.UNIMPLEMENTED.withDescription("Method Not Allowed"));
            return HttpConnection.IgnoredBody.INSTANCE;
        }
        String timeout = request.headers().get("Grpc-Timeout", "");
        long nanos = timeout.isEmpty() ? 0 : timeoutNanos(timeout);
        if (nanos < 0) {
            refuse(
                    response,
                    HttpResponseStatus.BAD_REQUEST,
                    Status.INVALID_ARGUMENT.withDescription("invalid grpc-timeout: " + timeout));
            return HttpConnection.IgnoredBody.INSTANCE;
        }
        Deadline deadline = nanos == 0 ? null : Deadline.after(nanos, TimeUnit.NANOSECONDS);
        Headers headers = grpcHeaders(request);
        Client client = Client.ofGateway(origin, response.activity());
        return new GatewayCall(
                caller -> services.call(method, headers, client, deadline, loop, caller),
                asMessageMethod(method),
                new JsonResponses(
                        responseTypeOf(method),
                        /* isStream= */ !method.getType().serverSendsOneMessage(),
                        shapes),
                dialect,
                response,
                loop,
                responseWriters,
                parsers,
                options.messageBytesMax(),
                options.policy(),
                new BodyMemory(
                        options.memory(),
                        loop,
                        HttpUtil.getContentLength(request, -1L),
                        GatewayCall.documentBytesMax(options.messageBytesMax())));
    }

    private static Descriptor responseTypeOf(MethodDescriptor<?, ?> method) {
        var marshaller = (PrototypeMarshaller<?>) method.getResponseMarshaller();
        return ((Message) Objects.requireNonNull(marshaller.getMessagePrototype()))
                .getDescriptorForType();
    }

    /**
     * Casts the descriptor of a gateway method. That is safe, because all of them use protobuf
     * messages.
     */
    @SuppressWarnings("unchecked")
    static MethodDescriptor<Message, Message> asMessageMethod(MethodDescriptor<?, ?> method) {
        return (MethodDescriptor<Message, Message>) method;
    }

    private void refuse(HttpResponder response, HttpResponseStatus httpStatus, Status status) {
        response.respond(httpStatus, JSON, dialect.error(status));
    }

    /** Adds the CORS headers to the response, if the request's origin is allowed. */
    private void addCorsHeaders(HttpRequest request, HttpResponder response) {
        String allowed = null;
        if (options.corsOrigins().contains("*")) {
            allowed = "*";
        } else {
            String origin = request.headers().get(HttpHeaderNames.ORIGIN);
            if (origin != null && options.corsOrigins().contains(origin)) {
                allowed = origin;
            }
        }
        if (allowed != null) {
            response.header("Access-Control-Allow-Methods", "POST, GET, OPTIONS, PUT, DELETE");
            response.header("Access-Control-Allow-Origin", allowed);
            response.header("Access-Control-Allow-Headers", "accept, content-type, authorization");
        }
    }

    /** Parses a gRPC timeout: a number and a unit. -1 if it is invalid. */
    static long timeoutNanos(String timeout) {
        if (!TIMEOUT.matcher(timeout).matches()) {
            return -1;
        }
        long amount = Long.parseLong(timeout.substring(0, timeout.length() - 1));
        TimeUnit unit =
                switch (timeout.charAt(timeout.length() - 1)) {
                    case 'H' -> TimeUnit.HOURS;
                    case 'M' -> TimeUnit.MINUTES;
                    case 'S' -> TimeUnit.SECONDS;
                    case 'm' -> TimeUnit.MILLISECONDS;
                    case 'u' -> TimeUnit.MICROSECONDS;
                    default -> TimeUnit.NANOSECONDS;
                };
        return unit.toNanos(amount);
    }

    /** The headers that the services see, under the same names as behind etcd's gateway. */
    private static Headers grpcHeaders(HttpRequest request) {
        List<String> metadata = new ArrayList<>();
        for (Map.Entry<String, String> header : request.headers()) {
            String name = header.getKey().toLowerCase(Locale.ROOT);
            if (name.startsWith(METADATA_PREFIX) && !name.endsWith("-bin")) {
                put(metadata, name.substring(METADATA_PREFIX.length()), header.getValue());
            } else if (name.equals("authorization")) {
                put(metadata, name, header.getValue());
            } else if (name.equals("accept") || name.equals("user-agent")) {
                put(metadata, "grpcgateway-" + name, header.getValue());
            }
        }
        return Headers.of(metadata);
    }

    /** Appends a name and its value to {@code metadata}, unless gRPC does not allow the name. */
    private static void put(List<String> metadata, String name, String value) {
        if (METADATA_NAME.matcher(name).matches()) {
            metadata.add(name);
            // Characters beyond ASCII become question marks.
            metadata.add(new String(value.getBytes(US_ASCII), US_ASCII));
        }
    }

    /**
     * The value of a {@code Host} header without its port, and without the brackets of an IPv6
     * address.
     */
    private static String hostName(@Nullable String host) {
        if (host == null) {
            return "";
        }
        int colon = host.lastIndexOf(':');
        String name = colon > host.lastIndexOf(']') ? host.substring(0, colon) : host;
        return name.startsWith("[") && name.endsWith("]")
                ? name.substring(1, name.length() - 1)
                : name;
    }

    private static String unknownHostMessage(String host) {
        return "\netcd received your request, but the Host header was unrecognized.\n\n"
                + "To fix this, choose one of the following options:\n"
                + "- Enable TLS, then any HTTPS request will be allowed.\n"
                + "- Add the hostname you want to use to the whitelist in settings.\n"
                + "  - e.g. etcd --host-whitelist "
                + JsonStrings.quote(host)
                + "\n\nThis requirement has been added to help prevent \"DNS Rebinding\" attacks"
                + " (CVE-2018-5702).\n";
    }
}
