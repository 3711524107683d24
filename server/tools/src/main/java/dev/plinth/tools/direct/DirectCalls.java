package dev.plinth.tools.direct;

import com.google.protobuf.MessageLite;
import dev.plinth.client.engine.RpcClientSettings;
import dev.plinth.client.engine.Shortcut;
import dev.plinth.client.engine.TlsFiles;
import dev.plinth.server.handshake.HandshakeVerifier;
import dev.plinth.server.handshake.TlsEngine;
import dev.plinth.server.handshake.TlsProfile;
import dev.plinth.server.outbound.Endpoint;
import dev.plinth.server.outbound.RouteResolver;
import dev.plinth.server.pem.CredentialFiles;
import dev.plinth.server.x509.Authorities;
import dev.plinth.server.x509.Identity;
import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Makes the unary gRPC calls of {@code plinth ctl} over a blocking socket, because starting
 * grpc-java would take longer than the calls.
 *
 * <p>This handles only the usual case: a small request to a server that can be reached at the first
 * attempt. It leaves proxies, Unix sockets, large requests and failed connections to grpc-java,
 * which has its own retries and error messages. To leave a call to grpc-java, {@link #call} returns
 * null.
 */
public final class DirectCalls implements Shortcut {
    /** How long to wait for a connection if there is no other address to try. */
    private static final long SOLE_ADDRESS_WAIT_NANOS = TimeUnit.SECONDS.toNanos(5);

    /**
     * How long to wait for a connection if there are other addresses. It is short, because
     * grpc-java can then take over, and try all servers at once.
     */
    private static final long MANY_ADDRESSES_WAIT_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    /** The header for the time limit has room for eight digits. */
    private static final long TIMEOUT_HEADER_MAX = 99_999_999;

    /** A gRPC message begins with a flag for compression and its length. */
    private static final int PREFIX_BYTES = 1 + Integer.BYTES;

    private final RpcClientSettings settings;
    private final List<Endpoint> servers;
    private final @Nullable Identity identity;
    private final @Nullable HandshakeVerifier verifier;
    private @Nullable DirectConnection connection;
    private String authority = "";

    private DirectCalls(
            RpcClientSettings settings,
            List<Endpoint> servers,
            @Nullable Identity identity,
            @Nullable HandshakeVerifier verifier) {
        this.settings = settings;
        this.servers = servers;
        this.identity = identity;
        this.verifier = verifier;
    }

    /**
     * Creates an instance. Returns null if the settings need grpc-java. It also returns null if
     * they are invalid, so that grpc-java reports the error.
     */
    public static @Nullable DirectCalls of(RpcClientSettings settings, RandomGenerator random) {
        TlsFiles files = Objects.requireNonNullElse(settings.tls(), TlsFiles.NONE);
        List<Endpoint> servers = new ArrayList<>(settings.endpoints());
        Collections.shuffle(servers, random);
        for (Endpoint server : servers) {
            if (!settings.routes().isDirect(server) || !isSimpleHostName(server.host())) {
                return null;
            }
        }
        // Invalid settings.
        if (!settings.keepAliveTimeout().isPositive() || settings.receiveBytesMax() < 0) {
            return null;
        }
        if (!settings.encrypts()) {
            return new DirectCalls(settings, servers, /* identity= */ null, /* verifier= */ null);
        }
        try {
            Identity clientIdentity = loadIdentity(files);
            // Leave TLS to grpc-java if the server's name is overridden, or if BoringSSL is missing
            // or does not suit the client's certificate.
            return files.serverName() == null
                            && (clientIdentity == null
                                    || TlsEngine.suitsBoringSsl(clientIdentity.certificate()))
                            && NativeTls.isAvailable()
                    ? new DirectCalls(settings, servers, clientIdentity, verifier(files))
                    : null;
        } catch (IOException | GeneralSecurityException _) {
            return null;
        }
    }

    private static boolean isSimpleHostName(String host) {
        return !host.endsWith(".") && host.matches("[A-Za-z0-9.:-]+");
    }

    private static @Nullable Identity loadIdentity(TlsFiles files)
            throws IOException, GeneralSecurityException {
        Path certificate = files.certificate();
        Path key = files.key();
        return certificate == null || key == null
                ? null
                : Identity.parse(
                        certificate,
                        CredentialFiles.read(certificate),
                        key,
                        CredentialFiles.read(key),
                        NativeTls::confirmsKeyMatch);
    }

    private static @Nullable HandshakeVerifier verifier(TlsFiles files)
            throws IOException, GeneralSecurityException {
        if (files.skipsVerification()) {
            return null;
        }
        Path file = files.authorities();
        return new HandshakeVerifier(
                file == null
                        ? Authorities.SYSTEM
                        : Authorities.parse(file, CredentialFiles.read(file)),
                TlsProfile.Trust.allIssuedBy(file),
                InstantSource.system());
    }

    @Override
    public <Q, A> @Nullable Outcome<A> call(
            MethodDescriptor<Q, A> method,
            Q request,
            Map<String, String> headers,
            boolean isRepeatable,
            @Nullable Deadline deadline) {
        if (!(request instanceof MessageLite message)
                || message.getSerializedSize() > Frames.PAYLOAD_MAX - PREFIX_BYTES
                || !areShortAscii(headers)) {
            return null;
        }
        ByteBuffer body = ByteBuffer.allocate(PREFIX_BYTES + message.getSerializedSize());
        body.put((byte) 0).putInt(message.getSerializedSize()).put(message.toByteArray());
        DirectConnection readyConnection = reuseOrConnect(deadline);
        if (deadline != null && deadline.isExpired()) {
            return new Outcome<>(
                    Status.DEADLINE_EXCEEDED, /* response= */ null, /* wasSent= */ false);
        }
        if (readyConnection == null || !readyConnection.canSend(body.capacity())) {
            return null;
        }
        Response response =
                readyConnection.call(
                        encodeHeaders(method, headers, deadline), body.array(), deadline);
        if (response == null) {
            // The server has not processed the call, so grpc-java may send it again.
            return null;
        }
        if (!response.isStatusFromServer()) {
            // The call has failed without a status from the server. Closing also cancels it there.
            close();
        }
        Status status = Objects.requireNonNull(response.status());
        boolean isExpired = deadline != null && deadline.isExpired();
        if (isRepeatable && !response.isStatusFromServer() && !isExpired) {
            // Let grpc-java repeat the call.
            return null;
        }
        if (isExpired && status.getCode() == Status.Code.CANCELLED) {
            // The server has the time limit too, and may have reset the stream first.
            return new Outcome<>(
                    Status.DEADLINE_EXCEEDED, /* response= */ null, /* wasSent= */ true);
        }
        byte[] bytes = status.isOk() ? response.message() : null;
        try {
            A parsed = bytes == null ? null : method.parseResponse(new ByteArrayInputStream(bytes));
            return new Outcome<>(status, parsed, /* wasSent= */ true);
        } catch (StatusRuntimeException e) {
            return new Outcome<>(
                    Status.CANCELLED.withDescription("Failed to read message.").withCause(e),
                    /* response= */ null,
                    /* wasSent= */ true);
        }
    }

    /**
     * Whether the headers' values are printable ASCII, and leave half of a frame for the other
     * headers.
     */
    private static boolean areShortAscii(Map<String, String> headers) {
        String all = String.join("", headers.values());
        return all.length() < Frames.PAYLOAD_MAX / 2 && all.matches("[ -~]*");
    }

    private byte[] encodeHeaders(
            MethodDescriptor<?, ?> method,
            Map<String, String> extraHeaders,
            @Nullable Deadline deadline) {
        Map<String, String> headers = new LinkedHashMap<>();
        headers.put(":method", "POST");
        headers.put(":scheme", settings.encrypts() ? "https" : "http");
        headers.put(":authority", authority);
        headers.put(":path", "/" + method.getFullMethodName());
        headers.put("content-type", "application/grpc");
        headers.put("te", "trailers");
        headers.put("user-agent", "plinth-ctl");
        if (deadline != null) {
            // Both units are rounded up: "m" means milliseconds, and "S" seconds.
            long millis = deadline.timeRemaining(TimeUnit.MILLISECONDS) + 1;
            headers.put(
                    "grpc-timeout",
                    millis <= TIMEOUT_HEADER_MAX
                            ? Math.max(millis, 1) + "m"
                            : Math.min(millis / 1000 + 1, TIMEOUT_HEADER_MAX) + "S");
        }
        headers.putAll(extraHeaders);
        return HeaderCodec.encode(headers);
    }

    /**
     * Returns the open connection if it can be reused, or else a new one; null if connecting fails.
     */
    private @Nullable DirectConnection reuseOrConnect(@Nullable Deadline deadline) {
        if (connection != null && connection.isReusable()) {
            return connection;
        }
        close();
        try {
            for (int i = 0; connection == null && i < servers.size(); i++) {
                connect(servers.get(i), deadline);
            }
        } catch (SocketTimeoutException | TimeoutException _) {
            // Give up: more servers may be silent, and the waits for them would add up.
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        return connection;
    }

    /**
     * Tries a server's addresses in turn, and sets {@code connection} if one works. If an address
     * times out, this throws without trying the others.
     */
    private void connect(Endpoint server, @Nullable Deadline deadline)
            throws SocketTimeoutException, TimeoutException, InterruptedException {
        InetAddress literal = parseIpLiteral(server.host());
        List<InetAddress> addresses =
                literal == null ? lookUp(server.host(), deadline) : List.of(literal);
        DirectConnection.TlsWrapper tlsWrapper =
                tcp ->
                        settings.encrypts()
                                ? NativeTls.connect(
                                        tcp,
                                        identity,
                                        verifier,
                                        server.host(),
                                        /* isHostName= */ literal == null)
                                : tcp;
        long waitNanos = connectWaitNanos(addresses.size(), deadline);
        for (InetAddress address : addresses) {
            try {
                InetSocketAddress socketAddress = new InetSocketAddress(address, server.port());
                connection =
                        new DirectConnection(
                                settings, socketAddress, tlsWrapper, waitNanos, deadline);
                authority = server.authority();
                return;
            } catch (SocketTimeoutException e) {
                throw e;
            } catch (IOException | RuntimeException _) {
                // If no address works, grpc-java tries too, and reports the reason.
            }
        }
    }

    /**
     * Returns how many nanoseconds to wait for a connection. If there are other servers or
     * addresses, most of the call's time must remain for them.
     */
    private long connectWaitNanos(int addressCount, @Nullable Deadline deadline) {
        long remainingNanos =
                deadline == null
                        ? SOLE_ADDRESS_WAIT_NANOS
                        : deadline.timeRemaining(TimeUnit.NANOSECONDS);
        return servers.size() == 1 && addressCount == 1
                ? Math.min(SOLE_ADDRESS_WAIT_NANOS, remainingNanos)
                : Math.min(MANY_ADDRESSES_WAIT_NANOS, remainingNanos / 10);
    }

    private static @Nullable InetAddress parseIpLiteral(String host) {
        try {
            return InetAddress.ofLiteral(host);
        } catch (IllegalArgumentException _) {
            return null;
        }
    }

    /**
     * Resolves a host name; the result is empty if that fails. The lookup runs on another thread,
     * because it has no time limit of its own.
     */
    private List<InetAddress> lookUp(String host, @Nullable Deadline deadline)
            throws TimeoutException, InterruptedException {
        FutureTask<InetAddress[]> lookup = new FutureTask<>(() -> RouteResolver.addresses(host));
        var _ = Thread.ofPlatform().name("lookup").daemon().start(lookup);
        try {
            return List.of(
                    lookup.get(
                            connectWaitNanos(/* addressCount= */ 1, deadline),
                            TimeUnit.NANOSECONDS));
        } catch (ExecutionException _) {
            return List.of();
        }
    }

    @Override
    public void close() {
        if (connection != null) {
            connection.close();
            connection = null;
        }
    }
}
