package dev.plinth.server.clients.http;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.http2.ServerStream;
import dev.plinth.server.http2.StreamListener;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2Flags;
import io.netty.handler.codec.http2.Http2FrameTypes;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class HttpPipelineTest {
    /** Netty's own codec uses this name as a format, whose width it then allocates. */
    @Test
    void unknownPseudoHeaderResetsOnlyItsStreamOnAPortWithoutGrpc() {
        DispatchedHttp http =
                (_, _, _, _) -> {
                    throw new AssertionError("the request is malformed");
                };
        EmbeddedChannel channel = new EmbeddedChannel();
        http.serveHttp2(channel.pipeline());
        byte[] name = ":%100000%".getBytes(US_ASCII);
        ByteBuf sent = Unpooled.buffer().writeBytes(Http2CodecUtil.connectionPrefaceBuf());
        sent.writeMedium(0).writeByte(Http2FrameTypes.SETTINGS).writeByte(0).writeInt(0);
        sent.writeMedium(name.length + 3).writeByte(Http2FrameTypes.HEADERS);
        sent.writeByte(Http2Flags.END_HEADERS).writeInt(1);
        sent.writeByte(0).writeByte(name.length).writeBytes(name).writeByte(0);
        channel.writeInbound(sent);

        ByteBuf response = Unpooled.buffer();
        for (ByteBuf part = channel.readOutbound(); part != null; part = channel.readOutbound()) {
            response.writeBytes(part);
            part.release();
        }
        int lastFrame = response.writerIndex() - Http2CodecUtil.RST_STREAM_FRAME_LENGTH;
        assertThat(response.getByte(lastFrame + 3)).isEqualTo(Http2FrameTypes.RST_STREAM);
        assertThat(channel.isOpen()).isTrue();
        channel.finishAndReleaseAll();
    }

    @Test
    void connectionWithoutGrpcHasAtMost250Streams() {
        List<ServerStream> streams = new ArrayList<>();
        EmbeddedChannel channel = new EmbeddedChannel();
        HttpPipeline.addHttp2Handlers(
                channel.pipeline(),
                (stream, _) -> {
                    streams.add(stream);
                    return StreamListener.discarding(stream);
                });
        ByteBuf sent = Unpooled.buffer().writeBytes(Http2CodecUtil.connectionPrefaceBuf());
        sent.writeMedium(0).writeByte(Http2FrameTypes.SETTINGS).writeByte(0).writeInt(0);
        for (int i = 0; i < 251; i++) {
            sent.writeMedium(3).writeByte(Http2FrameTypes.HEADERS);
            sent.writeByte(Http2Flags.END_HEADERS).writeInt(1 + 2 * i);
            // These are POST, http and / in HPACK's static table.
            sent.writeMedium(0x838684);
        }
        channel.writeInbound(sent);
        assertThat(streams).hasSize(250);
        channel.finishAndReleaseAll();
    }
}
