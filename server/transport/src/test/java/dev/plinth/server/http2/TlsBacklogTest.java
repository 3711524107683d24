package dev.plinth.server.http2;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.LengthFieldBasedFrameDecoder;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TlsBacklogTest {
    private static final int HANDSHAKE = 22;
    private static final int DATA = 23;

    private final ConnectionMemory memory = new ConnectionMemory(256 << 10, _ -> {});
    private final EmbeddedChannel socket = new EmbeddedChannel();

    /** Like TLS, it passes on only complete records of data. */
    private static final class Records extends LengthFieldBasedFrameDecoder {
        Records() {
            super(1 << 17, 3, 2);
        }

        @Override
        protected @Nullable Object decode(ChannelHandlerContext ctx, ByteBuf in) throws Exception {
            ByteBuf record = (ByteBuf) super.decode(ctx, in);
            if (record != null && record.getByte(0) != DATA) {
                record.release();
                return null;
            }
            return record;
        }
    }

    @BeforeEach
    void accept() {
        memory.addAccepted(socket, "strangers");
        socket.pipeline().addLast(new Records());
    }

    @AfterEach
    void aClosedConnectionHoldsNothing() {
        socket.finishAndReleaseAll();
        assertThat(memory.heldBytes()).isZero();
    }

    private static byte[] record(int type, int length) {
        return ByteBuffer.allocate(5 + length)
                .put(new byte[] {(byte) type, 3, 3})
                .putShort((short) length)
                .array();
    }

    private void send(byte[] bytes, int readBytes) {
        for (int at = 0; at < bytes.length && socket.isOpen(); at += readBytes) {
            int end = Math.min(bytes.length, at + readBytes);
            socket.writeInbound(Unpooled.wrappedBuffer(Arrays.copyOfRange(bytes, at, end)));
        }
    }

    private void send(byte[] bytes) {
        send(bytes, 16 << 10);
    }

    private void shakeHands() {
        send(record(HANDSHAKE, 2000));
        send(record(HANDSHAKE, 9000));
        memory.add(socket, "keyspace", true);
    }

    @Test
    void aUsualHelloCountsNothing() {
        send(ByteBuffer.wrap(record(HANDSHAKE, 1804)).putInt(5, 1 << 24 | 1800).array());
        assertThat(memory.heldBytes()).isZero();
    }

    @Test
    void aLongHelloCountsFromItsAnnouncement() {
        send(ByteBuffer.wrap(record(HANDSHAKE, 4)).putInt(5, 1 << 24 | 60_000).array(), 1);
        assertThat(memory.heldBytes()).isBetween(50_000L, 61_000L);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void recordsThatBringNoDataAreBounded(boolean isEstablished) {
        if (isEstablished) {
            shakeHands();
        }
        for (int i = 0; i < 16; i++) {
            send(record(HANDSHAKE, 16_000));
        }
        assertThat(socket.isOpen()).isFalse();
    }

    @Test
    void anUnfinishedRecordCountsUntilItIsComplete() {
        shakeHands();
        send(Arrays.copyOf(record(DATA, 16_000), 16_004));
        assertThat(memory.heldBytes()).isGreaterThan(16_000);

        send(new byte[1]);
        assertThat(memory.heldBytes()).isZero();
    }

    @ParameterizedTest
    @ValueSource(ints = {3, 1448, 16 << 10})
    void aLongUploadLeavesNothing(int readBytes) {
        shakeHands();
        ByteBuffer upload = ByteBuffer.allocate(20 * 16_411);
        while (upload.hasRemaining()) {
            upload.put(record(DATA, 16_406));
        }
        send(upload.array(), readBytes);

        assertThat(socket.isOpen()).isTrue();
        assertThat(memory.heldBytes()).isZero();
    }

    @Test
    void plainTextCountsNothing() {
        send(record('G', 60_000));
        assertThat(memory.heldBytes()).isZero();
        assertThat(socket.pipeline().get(TlsBacklog.class)).isNull();
    }
}
