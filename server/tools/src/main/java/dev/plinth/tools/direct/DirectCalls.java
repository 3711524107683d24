package dev.plinth.tools.direct;

import com.google.protobuf.MessageLite;
import dev.plinth.client.engine.EngineSettings;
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
 * which has its own retries and error messages.
 */
public final class DirectCalls implements Shortcut {
    /** How long to wait for a connection if there is no other address to try. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(5);

    /**
     * How long to wait for a connection if there are other addresses. It is short, because gRPC can
     * then take over, and try all servers at once.
     */
    private static final long HASTE_NANOS = TimeUnit.MILLISECONDS.toNanos(200);

    /** The header for the time limit has room for eight digits. */
    private static final long TIMEOUT_MAX = 99_999_999;

    /** A gRPC message begins with a flag for compression and its length. */
    private static final int PREFIX_BYTES = 1 + Integer.BYTES;

    private final EngineSettings settings;
    private final List<Endpoint> servers;
    private final @Nullable Identity identity;
    private final @Nullable HandshakeVerifier verifier;
    private @Nullable DirectConnection connection;
    private String authority = "";

    private DirectCalls(
            EngineSettings settings,
            List<Endpoint> servers,
            @Nullable Identity identity,
            @Nullable HandshakeVerifier verifier) {
        this.settings = settings;
        this.servers = servers;
        this.identity = identity;
        this.verifier = verifier;
    }

    /**
     * Creates the shortcut. Returns null if the settings need gRPC, or are wrong, because gRPC then
     * reports the error.
     */
    public static @Nullable DirectCalls of(EngineSettings settings, RandomGenerator random) {
        TlsFiles files = Objects.requireNonNullElse(settings.tls(), TlsFiles.NONE);
        List<Endpoint> servers = new ArrayList<>(settings.endpoints());
        Collections.shuffle(servers, random);
        for (Endpoint server : servers) {
            if (!settings.routes().isDirect(server) || !isUsual(server.host())) {
                return null;
            }
        }
        if (!settings.keepAliveTimeout().isPositive() || settings.receiveBytesMax() < 0) {
            return null;
        }
        if (!settings.encrypts()) {
            return new DirectCalls(settings, servers, null, null);
        }
        try {
            Identity own = identity(files);
            return files.serverName() == null
                            && (own == null || TlsEngine.suitsBoringSsl(own.certificate()))
                            && NativeTls.isAvailable()
                    ? new DirectCalls(settings, servers, own, verifier(files))
                    : null;
        } catch (IOException | GeneralSecurityException _) {
            return null;
        }
    }

    private static boolean isUsual(String host) {
        return !host.endsWith(".") && host.matches("[A-Za-z0-9.:-]+");
    }

    private static @Nullable Identity identity(TlsFiles files)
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
                        NativeTls::accepts);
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
                TlsProfile.Trust.in(file),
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
                || !arePlain(headers)) {
            return null;
        }
        ByteBuffer body = ByteBuffer.allocate(PREFIX_BYTES + message.getSerializedSize());
        body.put((byte) 0).putInt(message.getSerializedSize()).put(message.toByteArray());
        DirectConnection open = connected(deadline);
        if (deadline != null && deadline.isExpired()) {
            return new Outcome<>(Status.DEADLINE_EXCEEDED, null, false);
        }
        if (open == null || !open.canSend(body.capacity())) {
            return null;
        }
        Response response = open.call(head(method, headers, deadline), body.array(), deadline);
        if (response == null) {
            return null;
        }
        if (!response.isOfServer()) {
            // This also cancels the call.
            close();
        }
        Status status = Objects.requireNonNull(response.status());
        boolean isOver = deadline != null && deadline.isExpired();
        if (isRepeatable && !response.isOfServer() && !isOver) {
            return null;
        }
        if (isOver && status.getCode() == Status.Code.CANCELLED) {
            // The server has the time limit too, and may have reset the stream first.
            return new Outcome<>(Status.DEADLINE_EXCEEDED, null, true);
        }
        byte[] bytes = status.isOk() ? response.message() : null;
        try {
            A parsed = bytes == null ? null : method.parseResponse(new ByteArrayInputStream(bytes));
            return new Outcome<>(status, parsed, true);
        } catch (StatusRuntimeException e) {
            return new Outcome<>(
                    Status.CANCELLED.withDescription("Failed to read message.").withCause(e),
                    null,
                    true);
        }
    }

    /**
     * Whether the headers' values are printable ASCII, and leave half of a frame for the other
     * headers.
     */
    private static boolean arePlain(Map<String, String> headers) {
        String all = String.join("", headers.values());
        return all.length() < Frames.PAYLOAD_MAX / 2 && all.matches("[ -~]*");
    }

    private byte[] head(
            MethodDescriptor<?, ?> method, Map<String, String> more, @Nullable Deadline deadline) {
        Map<String, String> headers = new LinkedHashMap<>();
        headers.put(":method", "POST");
        headers.put(":scheme", settings.encrypts() ? "https" : "http");
        headers.put(":authority", authority);
        headers.put(":path", "/" + method.getFullMethodName());
        headers.put("content-type", "application/grpc");
        headers.put("te", "trailers");
        headers.put("user-agent", "plinth-ctl");
        if (deadline != null) {
            long millis = deadline.timeRemaining(TimeUnit.MILLISECONDS) + 1;
            headers.put(
                    "grpc-timeout",
                    millis <= TIMEOUT_MAX
                            ? Math.max(millis, 1) + "m"
                            : Math.min(millis / 1000 + 1, TIMEOUT_MAX) + "S");
        }
        headers.putAll(more);
        return HeaderCodec.encode(headers);
    }

    private @Nullable DirectConnection connected(@Nullable Deadline deadline) {
        if (connection != null && connection.isFresh()) {
            return connection;
        }
        close();
        try {
            for (int i = 0; connection == null && i < servers.size(); i++) {
                connect(servers.get(i), deadline);
            }
        } catch (SocketTimeoutException | TimeoutException _) {
            // More servers may be silent, and the waits for them would add up.
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
        return connection;
    }

    /** Tries the addresses of a server, as long as they fail at once. */
    private void connect(Endpoint server, @Nullable Deadline deadline)
            throws SocketTimeoutException, TimeoutException, InterruptedException {
        InetAddress literal = literal(server.host());
        List<InetAddress> addresses =
                literal == null ? lookUp(server.host(), deadline) : List.of(literal);
        DirectConnection.Layer layer =
                tcp ->
                        settings.encrypts()
                                ? NativeTls.connect(
                                        tcp, identity, verifier, server.host(), literal == null)
                                : tcp;
        long patience = patience(addresses.size(), deadline);
        for (InetAddress address : addresses) {
            try {
                InetSocketAddress place = new InetSocketAddress(address, server.port());
                connection = new DirectConnection(settings, place, layer, patience, deadline);
                authority = server.authority();
                return;
            } catch (SocketTimeoutException e) {
                throw e;
            } catch (IOException | RuntimeException _) {
                // If no address works, gRPC finds the reason again.
            }
        }
    }

    /**
     * Returns how many nanoseconds to wait for a connection. If there are other servers or
     * addresses, most of the call's time must remain for them.
     */
    private long patience(int addresses, @Nullable Deadline deadline) {
        long left =
                deadline == null ? PATIENCE_NANOS : deadline.timeRemaining(TimeUnit.NANOSECONDS);
        return servers.size() == 1 && addresses == 1
                ? Math.min(PATIENCE_NANOS, left)
                : Math.min(HASTE_NANOS, left / 10);
    }

    private static @Nullable InetAddress literal(String host) {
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
            return List.of(lookup.get(patience(1, deadline), TimeUnit.NANOSECONDS));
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
