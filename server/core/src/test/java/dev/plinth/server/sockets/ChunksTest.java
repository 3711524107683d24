package dev.plinth.server.sockets;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ChunksTest {
    @ParameterizedTest
    @ValueSource(ints = {1, 15, 16, 171, 4096, 1_048_577})
    void chunkIsOneBufferWithItsSizeInHexadecimal(int bytes) {
        EmbeddedChannel channel = new EmbeddedChannel(new ChannelInboundHandlerAdapter());
        ChunkWriter chunks = new ChunkWriter(channel.pipeline().firstContext());
        String data = "x".repeat(bytes);
        chunks.write(
                chunks.newChunkBuffer(16).writeBytes(data.getBytes(US_ASCII)),
                channel.voidPromise());
        chunks.flush();
        ByteBuf sent = channel.readOutbound();
        assertThat(sent.toString(US_ASCII))
                .isEqualTo(Integer.toHexString(bytes) + "\r\n" + data + "\r\n");
        sent.release();
        assertThat(channel.finishAndReleaseAll()).isFalse();
    }

    /** The data of a body that arrives in pieces, with a dot for its end. */
    private static String read(String body, int pieceBytes) throws IOException {
        ChunkReader reader = new ChunkReader();
        StringBuilder data = new StringBuilder();
        ByteBuf all = Unpooled.copiedBuffer(body, US_ASCII);
        int bytes = 0;
        while (all.isReadable()) {
            ByteBuf piece = all.readSlice(Math.min(pieceBytes, all.readableBytes()));
            while ((bytes = reader.skipToData(piece)) > 0) {
                data.append(piece.readCharSequence(bytes, US_ASCII));
            }
        }
        return data + (bytes == ChunkReader.END ? "." : "");
    }

    @Test
    void chunksMayBeSplitAnywhereAndWrittenAsProxiesLike() throws IOException {
        String body =
                "1\r\na\r\n00A;b=\"c\"\r\n0123\r\n6789\r\nb \r\nhello world\r\n0\r\nX: y\r\n\r\n";
        for (int piece = 1; piece <= body.length(); piece++) {
            assertThat(read(body, piece)).isEqualTo("a0123\r\n6789hello world.");
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {"\r\n", "-1\r\n", "1g\r\n", "1\r\nab\r\n", "10000000000000000\r\n"})
    void otherBytesAreRefused(String body) {
        assertThatThrownBy(() -> read(body, 3)).hasMessageContaining("HTTP chunk");
    }

    @Test
    void endlessLineIsRefused() {
        assertThatThrownBy(() -> read("1;" + "x".repeat(5000), 99)).hasMessageContaining("long");
    }
}
