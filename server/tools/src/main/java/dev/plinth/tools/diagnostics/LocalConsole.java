package dev.plinth.tools.diagnostics;

import com.google.protobuf.Message;
import dev.plinth.cli.CommandFailure;
import dev.plinth.cli.Console;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.clients.gateway.ConsoleRelay;
import dev.plinth.server.clients.http.HttpListener;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.ClientSettings;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.client.HttpPageReader;
import io.grpc.MethodDescriptor;
import io.grpc.StatusException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.concurrent.CountDownLatch;

/**
 * Runs {@code plinth ctl console}, which serves a member's web console on loopback until the
 * process ends. A {@link ConsoleRelay} passes the browser's requests on to the member, with this
 * command's certificate or login.
 */
public final class LocalConsole {
    /** The length of the random key in the URL, which the browser must present to the relay. */
    private static final int KEY_BYTES = 16;

    /** Extra time for the {@link InsightCalls}, one of which measures the whole database. */
    private static final long SLOW_CALL_MILLIS = 300_000;

    private final ParsedFlags flags;
    private final Console terminal;
    private final int port;

    /** Checks the flags. */
    public LocalConsole(ParsedFlags flags, Console terminal) throws CommandFailure {
        this.flags = flags;
        this.terminal = terminal;
        this.port = flags.count("port", /* min= */ 0, /* max= */ 65_535);
    }

    /** Serves the console of the first endpoint, until the thread is interrupted. */
    public void run(ClientSettings settings) throws ToolFailure {
        ClientSettings firstEndpointSettings =
                settings.withEndpoints(settings.endpoints().stream().limit(1).toList());
        try (EtcdClient client = EtcdClient.connect(firstEndpointSettings)) {
            // Make one call now, because a wrong certificate or a missing login is easier to
            // understand in the terminal than in the browser.
            var _ = MemberRequests.status(client, flags);
            serve(new MemberUpstream(client, flags));
        } catch (CallFailure e) {
            throw ToolFailure.error(e.text());
        }
    }

    private void serve(MemberUpstream member) throws ToolFailure {
        byte[] secret = new byte[KEY_BYTES];
        new SecureRandom().nextBytes(secret);
        String key = HexFormat.of().formatHex(secret);
        try (SocketLoops loops = SocketLoops.open(/* loops= */ 1);
                HttpListener listener =
                        HttpListener.start(
                                new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), port),
                                loops,
                                /* tls= */ null,
                                new ConsoleRelay(member, key, Thread::startVirtualThread))) {
            // A browser does not send the part after the hash sign, so it is in no log or referrer.
            terminal.println(
                    "http://127.0.0.1:"
                            + ((InetSocketAddress) listener.address()).getPort()
                            + "/console#key="
                            + key);
            terminal.flush();
            terminal.error(
                    "Open this address in a browser. Whoever has it can read what you can read, until you press Ctrl-C.");
            // Nothing counts this latch down, so only an interrupt ends the wait.
            new CountDownLatch(1).await();
        } catch (IOException e) {
            throw ToolFailure.error("cannot listen on 127.0.0.1:" + port + ": " + e.getMessage());
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /** Passes the relay's calls and requests for pages on to the member. */
    private record MemberUpstream(EtcdClient client, ParsedFlags flags)
            implements ConsoleRelay.Upstream {
        @Override
        public Message call(MethodDescriptor<Message, Message> method, Message request)
                throws StatusException {
            boolean isSlow = InsightCalls.SERVICE.equals(method.getServiceName());
            try {
                return client.call(
                        method,
                        request,
                        MemberRequests.deadline(flags, isSlow ? SLOW_CALL_MILLIS : 0));
            } catch (CallFailure e) {
                throw e.status().withDescription(e.text()).asException();
            }
        }

        @Override
        public byte[] page(String pathAndQuery) throws IOException {
            return read(client.settings().endpoints().getFirst(), pathAndQuery);
        }

        @Override
        public byte[] metricsOf(long memberId) throws IOException {
            IOException failure = new IOException("no member with this ID has a client URL");
            try {
                for (String url : MemberRequests.clientUrls(client, flags, memberId)) {
                    try {
                        return read(url, "/metrics");
                    } catch (IOException e) {
                        failure = e;
                    }
                }
            } catch (CallFailure e) {
                throw new IOException(e.text(), e);
            }
            throw failure;
        }

        private byte[] read(String endpoint, String pathAndQuery) throws IOException {
            return HttpPageReader.read(
                    endpoint, pathAndQuery, client.settings(), MemberRequests.timeoutMillis(flags));
        }
    }
}
