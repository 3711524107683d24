package dev.plinth.server.tls;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.config.ConfigRules;
import dev.plinth.server.config.FlagParser;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.TlsSettings;
import dev.plinth.server.handshake.TlsEngine;
import dev.plinth.server.http2.ConnectionMemory;
import dev.plinth.server.sockets.ChunkWriter;
import dev.plinth.server.testing.QuietLog;
import dev.plinth.server.testing.TestAuthority;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelOutboundBuffer;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.ssl.SslHandler;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Sends short and long messages over a member's TLS connection whose socket is often full. Netty's
 * TLS handler then keeps bytes even after a flush, and nothing may overtake or overwrite them.
 */
class SlowReceiverTest {
    private static final int MESSAGES = 400;

    private final Socket listener = new Socket();
    private final Socket dialer = new Socket();
    private final ConnectionMemory memory = new ConnectionMemory(64 << 20, _ -> {});
    private final Random random = new Random(1);
    private final ByteArrayOutputStream expected = new ByteArrayOutputStream();

    /** Takes only as many bytes as the test has made room for. */
    private static final class Socket extends EmbeddedChannel {
        private int room;

        @Override
        protected void doWrite(ChannelOutboundBuffer flushed) {
            while (room > 0 && flushed.current() instanceof ByteBuf bytes) {
                int taken = Math.min(room, bytes.readableBytes());
                room -= taken;
                handleOutboundMessage(bytes.copy(bytes.readerIndex(), taken));
                flushed.removeBytes(taken);
            }
        }

        /** Makes room, and returns whether anything has reached the receiver. */
        boolean deliver(int bytes, Socket receiver) {
            room = bytes;
            unsafe().flush();
            runPendingTasks();
            boolean hasSent = !outboundMessages().isEmpty();
            for (Object sent = readOutbound(); sent != null; sent = readOutbound()) {
                receiver.writeInbound(sent);
            }
            return hasSent;
        }
    }

    @BeforeEach
    void connect(@TempDir Path dir) throws Exception {
        TestAuthority authority = new TestAuthority(dir, "peers");
        TestAuthority.Identity member = authority.issue("member", "a", "localhost");
        List<String> flags =
                List.of(
                        "--peer-cert-file=" + member.certificate(),
                        "--peer-key-file=" + member.key(),
                        "--peer-trusted-ca-file=" + authority.certificate());
        TlsSettings settings =
                ConfigRules.buildConfig(new FlagParser(FlagTable.standard()).parse(flags).values())
                        .peers()
                        .tls();
        InstantSource clock = InstantSource.system();
        memory.addAccepted(listener, "strangers");
        ServerTls.open(settings, "peer", List.of(), Runnable::run, clock, QuietLog.create())
                .addTlsHandlers(listener);
        ClientTls.open(settings, clock, QuietLog.create()).secure(dialer, "localhost", 2380);
        dialer.flush();
        deliverAll();
        for (Socket end : List.of(listener, dialer)) {
            SslHandler tls = end.pipeline().get(SslHandler.class);
            assertThat(tls.handshakeFuture().isSuccess()).isTrue();
            assertThat(TlsEngine.of(tls.engine())).isEqualTo(TlsEngine.BORINGSSL);
        }
    }

    @AfterEach
    void close() {
        listener.finishAndReleaseAll();
        dialer.finishAndReleaseAll();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void bytesArriveInOrder(boolean isFromDialer) {
        Socket sender = isFromDialer ? dialer : listener;
        Socket receiver = isFromDialer ? listener : dialer;
        sendMessages(
                sender,
                receiver,
                message -> {
                    expected.writeBytes(message);
                    var _ = sender.writeAndFlush(sender.alloc().ioBuffer().writeBytes(message));
                });
        assertHasAllBytes(receiver);
    }

    @Test
    void chunksOfARaftStreamArriveInOrder() {
        listener.pipeline().addLast(new ChannelInboundHandlerAdapter());
        ChunkWriter chunks = new ChunkWriter(listener.pipeline().lastContext());
        sendMessages(
                listener,
                dialer,
                message -> {
                    expectLine(Integer.toHexString(message.length));
                    expected.writeBytes(message);
                    expectLine("");
                    ByteBuf chunk = chunks.newChunkBuffer(message.length).writeBytes(message);
                    chunks.write(chunk, listener.voidPromise());
                    chunks.flush();
                });
        assertHasAllBytes(dialer);
    }

    @Test
    void buffersThatWaitToBeEncryptedAreMetered() {
        memory.add(listener, "tenant", /* areCallsCharged= */ true);
        assertThat(listener.deliver(0, dialer)).isFalse();
        var _ = listener.writeAndFlush(listener.alloc().ioBuffer().writeZero(200_000));
        for (int i = 0; i < 10_000; i++) {
            var _ = listener.writeAndFlush(listener.alloc().ioBuffer(512).writeZero(9));
        }
        listener.pipeline().fireChannelReadComplete();
        assertThat(memory.heldBytes()).isBetween(10_000L * 512, 10_000L * 600);

        deliverAll();
        listener.pipeline().fireChannelReadComplete();
        assertThat(memory.heldBytes()).isZero();
    }

    private void expectLine(String text) {
        expected.writeBytes((text + "\r\n").getBytes(StandardCharsets.US_ASCII));
    }

    private void sendMessages(Socket sender, Socket receiver, Consumer<byte[]> send) {
        int sentWhileFull = 0;
        for (int i = 0; i < MESSAGES; i++) {
            byte[] message = new byte[1 + random.nextInt(random.nextInt(4) == 0 ? 150_000 : 200)];
            random.nextBytes(message);
            sentWhileFull += sender.isWritable() ? 0 : 1;
            send.accept(message);
            var _ = sender.deliver(random.nextInt(45_000), receiver);
        }
        assertThat(sentWhileFull).isBetween(MESSAGES / 10, MESSAGES * 9 / 10);
        deliverAll();
    }

    private void deliverAll() {
        boolean hasSent = true;
        while (hasSent) {
            hasSent = dialer.deliver(Integer.MAX_VALUE, listener);
            hasSent |= listener.deliver(Integer.MAX_VALUE, dialer);
        }
    }

    private void assertHasAllBytes(Socket receiver) {
        ByteArrayOutputStream received = new ByteArrayOutputStream();
        for (ByteBuf part = receiver.readInbound(); part != null; part = receiver.readInbound()) {
            received.writeBytes(ByteBufUtil.getBytes(part));
            part.release();
        }
        assertThat(Arrays.mismatch(received.toByteArray(), expected.toByteArray()))
                .as("the offset of the first wrong byte")
                .isEqualTo(-1);
    }
}
