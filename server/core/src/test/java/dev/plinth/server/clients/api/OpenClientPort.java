package dev.plinth.server.clients.api;

import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.context.ServiceLimits;
import dev.plinth.server.clients.gateway.HttpGateway;
import dev.plinth.server.clients.gateway.HttpOptions;
import dev.plinth.server.clients.listener.ClientListener;
import dev.plinth.server.clients.listener.ListenerOptions;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.clients.local.LocalServices;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.clients.status.DebugEndpoints;
import dev.plinth.server.clients.status.StatusEndpoints;
import dev.plinth.server.clients.status.WebConsole;
import dev.plinth.server.observability.Metrics;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import dev.plinth.server.rpc.ServedMethod;
import dev.plinth.server.testing.FakeMember;
import dev.plinth.server.testing.QuietLog;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Serves gRPC and HTTP on one port, for a member without a log. */
@Timeout(60)
abstract class OpenClientPort {
    final ExecutorService background = Executors.newVirtualThreadPerTaskExecutor();
    final HttpClient http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final SocketLoops transport = SocketLoops.open(1);
    @TempDir private Path folder;
    ServiceSurroundings around;
    FakeMember member;
    List<ServedMethod> served;
    StatusEndpoints endpoints;
    ClientListener listener;
    ManagedChannel channel;
    volatile @Nullable String diskComplaint;

    @BeforeEach
    void start() throws Exception {
        around = new ServiceSurroundings(folder, MemoryBudget.unbounded(), background);
        member = around.member;
        served = new Services(around.context, false).methods(_ -> Meter.NONE);
        int messageBytesMax = ServiceLimits.DEFAULT.messageBytesMax();
        MethodTable methods = new MethodTable(served, _ -> Meter.NONE, messageBytesMax);
        endpoints =
                new StatusEndpoints(
                        around.context.state(),
                        new Metrics(),
                        () -> diskComplaint,
                        QuietLog.create());
        HttpGateway gateway =
                new HttpGateway(
                        new LocalServices(methods, around.timer),
                        endpoints,
                        new HttpOptions(
                                true,
                                Set.of("*"),
                                Set.of("*"),
                                false,
                                messageBytesMax,
                                ClientPolicy.UNLIMITED,
                                around.context.memory()),
                        () -> false,
                        List.of(
                                new DebugEndpoints(member, true, List.of("etcd"), background),
                                new WebConsole()),
                        background,
                        background);
        listener =
                ClientListener.start(
                        new InetSocketAddress(InetAddress.getLoopbackAddress(), 0),
                        transport,
                        ListenerOptions.DEFAULT,
                        methods,
                        null,
                        gateway);
        channel =
                NettyChannelBuilder.forAddress("127.0.0.1", listener.port())
                        .usePlaintext()
                        .maxInboundMessageSize(1 << 26)
                        .build();
    }

    @AfterEach
    void stop() throws Exception {
        channel.shutdownNow().awaitTermination(10, TimeUnit.SECONDS);
        http.close();
        listener.close();

        transport.close();
        background.shutdownNow();
        around.close();
    }

    URI uri(String path) {
        return URI.create("http://127.0.0.1:" + listener.port() + path);
    }

    HttpResponse<String> send(String method, String path, String body) throws Exception {
        HttpRequest request =
                HttpRequest.newBuilder(uri(path))
                        .method(method, HttpRequest.BodyPublishers.ofString(body))
                        .build();
        return http.send(request, HttpResponse.BodyHandlers.ofString());
    }
}
