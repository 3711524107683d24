package dev.plinth.keyspaces.policy;

import dev.plinth.server.http2.ConnectionHandler;
import dev.plinth.server.http2.ConnectionSettings;
import dev.plinth.server.http2.RequestHandler;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http2.DefaultHttp2FrameWriter;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2FrameTypes;
import io.netty.handler.codec.http2.Http2Settings;
import java.io.ByteArrayOutputStream;
import java.util.HashMap;
import java.util.Map;

/** An HTTP/2 connection without sockets or threads, whose windows are closed until it resumes. */
final class PausedClient implements AutoCloseable {
    private static final int WIDE_BYTES = 1 << 30;

    /** Netty runs the tasks after each write. A real event loop runs no task within another. */
    private static final class ServerEnd extends EmbeddedChannel {
        @Override
        public void runPendingTasks() {}

        void settle() {
            while (hasPendingTasks()) {
                super.runPendingTasks();
            }
        }
    }

    private final ServerEnd server = new ServerEnd();
    private final EmbeddedChannel own = new EmbeddedChannel(new ChannelInboundHandlerAdapter());
    private final ChannelHandlerContext ctx = own.pipeline().firstContext();
    private final DefaultHttp2FrameWriter writer = new DefaultHttp2FrameWriter();
    private final Map<Integer, ByteArrayOutputStream> bodies = new HashMap<>();

    PausedClient(RequestHandler requests) {
        server.pipeline()
                .addLast(new ConnectionHandler(new ConnectionSettings(100_000, 0, 0, 0), requests));
        var _ = ctx.write(Http2CodecUtil.connectionPrefaceBuf());
        initialWindow(0);
    }

    private void initialWindow(int bytes) {
        var _ =
                writer.writeSettings(
                        ctx, new Http2Settings().initialWindowSize(bytes), ctx.newPromise());
    }

    void open(int stream, String path) {
        var headers =
                new DefaultHttp2Headers()
                        .method("POST")
                        .path(path)
                        .add("content-type", "application/grpc");
        var _ = writer.writeHeaders(ctx, stream, headers, 0, false, ctx.newPromise());
    }

    void data(int stream, byte[] bytes) {
        var _ =
                writer.writeData(
                        ctx, stream, Unpooled.wrappedBuffer(bytes), 0, false, ctx.newPromise());
    }

    /** Opens the windows so far that they never stop the server. */
    void resume() {
        initialWindow(WIDE_BYTES);
        var _ = writer.writeWindowUpdate(ctx, 0, WIDE_BYTES, ctx.newPromise());
    }

    /** Sends what has been written, and lets the server work. Returns whether it has responded. */
    boolean exchange() {
        ctx.flush();
        server.writeInbound(take(own));
        server.settle();
        ByteBuf frames = take(server);
        while (frames.isReadable()) {
            int length = frames.readUnsignedMedium();
            boolean isData = frames.readByte() == Http2FrameTypes.DATA;
            int stream = frames.skipBytes(1).readInt();
            byte[] payload = ByteBufUtil.getBytes(frames.readSlice(length));
            if (isData) {
                bodyOf(stream).writeBytes(payload);
            }
        }
        return frames.readerIndex() > 0;
    }

    private static ByteBuf take(EmbeddedChannel channel) {
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        for (ByteBuf part = channel.readOutbound(); part != null; part = channel.readOutbound()) {
            all.writeBytes(ByteBufUtil.getBytes(part));
            part.release();
        }
        return Unpooled.wrappedBuffer(all.toByteArray());
    }

    private ByteArrayOutputStream bodyOf(int stream) {
        return bodies.computeIfAbsent(stream, _ -> new ByteArrayOutputStream());
    }

    /** All data that has arrived on a stream. */
    byte[] body(int stream) {
        return bodyOf(stream).toByteArray();
    }

    @Override
    public void close() {
        var _ = server.pipeline().close();
        server.settle();
        server.releaseOutbound();
        own.finishAndReleaseAll();
    }
}
