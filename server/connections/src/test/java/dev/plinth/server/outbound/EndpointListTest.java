package dev.plinth.server.outbound;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.EquivalentAddressGroup;
import io.grpc.NameResolver;
import io.grpc.Status;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests which addresses the channel gets. */
class EndpointListTest {
    private static final InetAddress HOST = InetAddress.getLoopbackAddress();

    /** Records the addresses. */
    private static final class Channel extends NameResolver.Listener2 {
        final List<List<EquivalentAddressGroup>> results = new ArrayList<>();

        @Override
        public void onResult(NameResolver.ResolutionResult result) {
            results.add(result.getAddressesOrError().getValue());
        }

        @Override
        public void onError(Status error) {
            throw new AssertionError(error);
        }

        InetSocketAddress last() {
            return (InetSocketAddress) results.getLast().getFirst().getAddresses().getFirst();
        }
    }

    @Test
    void lastAddressesStayInUseWhileNamesCannotBeResolved() {
        AtomicBoolean isDown = new AtomicBoolean(true);
        EndpointList list =
                new EndpointList(
                        List.of(Endpoint.of("member:1")),
                        Runnable::run,
                        new RouteResolver(
                                Map.of(),
                                name -> {
                                    if (isDown.get()) {
                                        throw new UnknownHostException(name);
                                    }
                                    return new InetAddress[] {HOST};
                                }));
        Channel channel = new Channel();
        NameResolver resolver = list.resolver();
        resolver.start(channel);
        assertThat(channel.last().isUnresolved()).isTrue();
        isDown.set(false);
        resolver.refresh();
        assertThat(channel.last()).isEqualTo(new InetSocketAddress(HOST, 1));
        isDown.set(true);
        resolver.refresh();
        assertThat(channel.results).hasSize(3);
        assertThat(channel.last()).isEqualTo(new InetSocketAddress(HOST, 1));
    }

    @Test
    @Timeout(value = 30, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void aLookupThatHangsNeitherDelaysNorReplacesANewList() throws InterruptedException {
        CompletableFuture<Void> asked = new CompletableFuture<>();
        CompletableFuture<InetAddress[]> found = new CompletableFuture<>();
        List<Thread> lookups = new ArrayList<>();
        EndpointList list =
                new EndpointList(
                        List.of(Endpoint.of("member:1")),
                        lookup -> lookups.add(Thread.startVirtualThread(lookup)),
                        new RouteResolver(
                                Map.of(),
                                name -> {
                                    if (!name.equals("member")) {
                                        return new InetAddress[] {HOST};
                                    }
                                    asked.complete(null);
                                    return found.join();
                                }));
        Channel channel = new Channel();
        NameResolver resolver = list.resolver();
        resolver.start(channel);
        asked.join();
        resolver.refresh();
        list.replace(List.of(Endpoint.of("127.0.0.1:2")));
        assertThat(channel.last().getPort()).isEqualTo(2);
        found.complete(new InetAddress[] {HOST});
        assertThat(lookups).hasSize(1);
        lookups.getFirst().join();
        assertThat(channel.last().getPort()).isEqualTo(2);
    }
}
