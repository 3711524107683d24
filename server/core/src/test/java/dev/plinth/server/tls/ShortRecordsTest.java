package dev.plinth.server.tls;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.server.sockets.TlsFastPath;
import dev.plinth.server.testing.TestAuthority;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.ByteBufUtil;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslProvider;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.ByteArrayOutputStream;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import javax.net.ssl.SSLException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Both ends take the short way. As in a member, only the dialer's engine needs whole records. */
class ShortRecordsTest {
    private static final ByteBufAllocator MEMORY = ByteBufAllocator.DEFAULT;

    @TempDir Path dir;
    private final End server = new End();
    private final End client = new End();
    private final Random random = new Random(1);

    /** Its socket takes everything at once, as a real one mostly does. */
    private static final class End extends ChannelOutboundHandlerAdapter {
        final EmbeddedChannel channel = new EmbeddedChannel(this);
        final ByteArrayOutputStream wire = new ByteArrayOutputStream();
        final ByteArrayOutputStream sent = new ByteArrayOutputStream();
        final ByteArrayOutputStream received = new ByteArrayOutputStream();
        int readRequests;

        @Override
        public void write(ChannelHandlerContext ctx, Object message, ChannelPromise promise) {
            wire.writeBytes(drain((ByteBuf) message));
            promise.trySuccess();
        }

        @Override
        public void read(ChannelHandlerContext ctx) {
            readRequests++;
        }

        void send(byte[] bytes) {
            sent.writeBytes(bytes);
            var _ = channel.write(MEMORY.directBuffer().writeBytes(bytes));
        }

        byte[] takeWire() {
            byte[] bytes = wire.toByteArray();
            wire.reset();
            return bytes;
        }

        void receive(byte[] bytes) {
            channel.writeInbound(MEMORY.directBuffer().writeBytes(bytes));
        }

        SslHandler tls() {
            return channel.pipeline().get(SslHandler.class);
        }
    }

    private static byte[] drain(ByteBuf buffer) {
        byte[] bytes = ByteBufUtil.getBytes(buffer);
        buffer.release();
        return bytes;
    }

    private void connect(String version) throws Exception {
        begin(version, SslProvider.OPENSSL);
        for (End end : List.of(server, client)) {
            // This has to wait for the handshake, and nothing may overtake it.
            end.send(new byte[] {1});
            end.channel.flush();
        }
        exchange();
        server.channel.flush();
        client.channel.flush();
    }

    private void begin(String version, SslProvider dialer) throws Exception {
        var own = new TestAuthority(dir, "one").issue("server", "a", "localhost");
        var accepting =
                SslContextBuilder.forServer(own.certificate().toFile(), own.key().toFile())
                        .sslProvider(SslProvider.OPENSSL)
                        .clientAuth(ClientAuth.REQUIRE)
                        .trustManager(InsecureTrustManagerFactory.INSTANCE);
        var dialing =
                SslContextBuilder.forClient()
                        .sslProvider(dialer)
                        .keyManager(own.certificate().toFile(), own.key().toFile())
                        .endpointIdentificationAlgorithm("")
                        .trustManager(InsecureTrustManagerFactory.INSTANCE)
                        .protocols(version);
        TlsFastPath.addAround(accepting.build().newHandler(MEMORY), server.channel.pipeline());
        TlsFastPath.addAround(
                new SslHandler(dialing.build().newEngine(MEMORY)), client.channel.pipeline());
        for (End end : List.of(server, client)) {
            end.channel
                    .pipeline()
                    .addLast(
                            new ChannelInboundHandlerAdapter() {
                                @Override
                                public void channelRead(ChannelHandlerContext ctx, Object bytes) {
                                    end.received.writeBytes(drain((ByteBuf) bytes));
                                }
                            });
        }
    }

    private void exchange() {
        for (int round = 0; round < 3; round++) {
            server.receive(client.takeWire());
            client.receive(server.takeWire());
        }
    }

    @AfterEach
    void close() {
        var _ = server.channel.pipeline().close();
        var _ = client.channel.pipeline().close();
    }

    private byte[] record(End from) {
        from.send(new byte[] {2, 3});
        from.channel.flush();
        return from.takeWire();
    }

    @ParameterizedTest
    @ValueSource(strings = {"TLSv1.2", "TLSv1.3"})
    void shortLongAndSplitMessagesStayInOrder(String version) throws Exception {
        connect(version);
        for (int round = 0; round < 600; round++) {
            End from = random.nextBoolean() ? client : server;
            End to = from.equals(client) ? server : client;
            for (int i = random.nextInt(3); i >= 0; i--) {
                byte[] bytes = new byte[random.nextInt(random.nextInt(5) == 0 ? 40_000 : 200)];
                Arrays.fill(bytes, (byte) round);
                from.send(bytes);
            }
            from.channel.flush();
            byte[] wire = from.takeWire();
            int cut = random.nextBoolean() ? 0 : random.nextInt(wire.length + 1);
            to.receive(Arrays.copyOf(wire, cut));
            to.receive(Arrays.copyOfRange(wire, cut, wire.length));
        }
        assertThat(Arrays.mismatch(server.received.toByteArray(), client.sent.toByteArray()))
                .isEqualTo(-1);
        assertThat(Arrays.mismatch(client.received.toByteArray(), server.sent.toByteArray()))
                .isEqualTo(-1);
    }

    /** The engine puts the session tickets, with the client's certificate, before that message. */
    @ParameterizedTest
    @ValueSource(ints = {14_000, 15_872})
    void firstResponseArrivesWholeAfterTheTickets(int bytes) throws Exception {
        begin("TLSv1.3", SslProvider.OPENSSL);
        client.channel.flush();
        exchange();
        server.send(new byte[bytes]);
        server.channel.flush();
        client.receive(server.takeWire());
        assertThat(client.received.size()).isEqualTo(bytes);
    }

    @Test
    void clientMayChangeTheKeys() throws Exception {
        begin("TLSv1.3", SslProvider.JDK);
        client.channel.flush();
        exchange();
        for (int i = 0; i < 2; i++) {
            client.tls().engine().beginHandshake();
            client.channel.flush();
            server.receive(client.takeWire());
            server.receive(record(client));
            client.receive(record(server));
        }
        assertThat(server.received.toByteArray()).containsExactly(2, 3, 2, 3);
        assertThat(client.received.toByteArray()).containsExactly(2, 3, 2, 3);
    }

    @Test
    void shortMessageDoesNotWaitInTheHandler() throws Exception {
        connect("TLSv1.3");
        client.send(new byte[] {2});
        assertThat(client.takeWire()).as("encrypted before the flush").isNotEmpty();
    }

    @Test
    void connectionThatHasStoppedReadingAsksForNoMore() throws Exception {
        connect("TLSv1.3");
        server.channel.config().setAutoRead(false);
        server.readRequests = 0;
        server.receive(record(client));
        assertThat(server.received.toByteArray()).containsExactly(1, 2, 3);
        assertThat(server.readRequests).isZero();
    }

    @ParameterizedTest
    @ValueSource(strings = {"TLSv1.2", "TLSv1.3"})
    void changedRecordFailsBothEnds(String version) throws Exception {
        connect(version);
        byte[] changed = record(client);
        changed[changed.length - 1] ^= 1;
        assertThatThrownBy(() -> server.receive(changed))
                .satisfiesAnyOf(
                        e -> assertThat(e).isInstanceOf(SSLException.class),
                        e -> assertThat(e).hasCauseInstanceOf(SSLException.class));
        assertThat(server.received.toByteArray()).containsExactly(1);
        assertThatThrownBy(() -> client.receive(server.takeWire()))
                .hasMessageContaining("BAD_RECORD_MAC");
        assertThat(client.channel.isOpen()).isFalse();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void handlerLearnsOfTheClosingAfterTheLastData(boolean byServer) throws Exception {
        connect("TLSv1.3");
        End from = byServer ? server : client;
        End to = byServer ? client : server;
        from.send(new byte[] {2});
        var _ = from.channel.close();
        to.receive(from.takeWire());
        assertThat(to.received.toByteArray()).containsExactly(1, 2);
        assertThat(to.tls().sslCloseFuture().isSuccess()).isTrue();
    }
}
