package dev.plinth.server.sockets;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ChunkWriterTest {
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
}
