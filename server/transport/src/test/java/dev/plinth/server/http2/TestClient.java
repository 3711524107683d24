package dev.plinth.server.http2;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http2.DefaultHttp2FrameReader;
import io.netty.handler.codec.http2.DefaultHttp2FrameWriter;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.DefaultHttp2HeadersDecoder;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2Flags;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2HeadersEncoder;
import io.netty.handler.codec.http2.Http2Settings;
import java.io.ByteArrayOutputStream;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * A client that talks to a {@link ConnectionHandler} without sockets or threads. Netty's codec
 * writes and reads its frames. They are only sent by {@link #exchange}, and it obeys no windows.
 *
 * <p>Closing it checks that the server has released each buffer exactly once.
 */
public final class TestClient implements AutoCloseable {
    /** Many streams, any rate of pings, and no pings from the server. */
    public static final ConnectionSettings LENIENT = new ConnectionSettings(100_000, 0, 0, 0);

    private static final int READ_BYTES = 16 << 10;

    private final CountingAllocator allocator = new CountingAllocator();
    private final FakeSocket socket = new FakeSocket(allocator);
    private final EmbeddedChannel own = new EmbeddedChannel(new ChannelInboundHandlerAdapter());
    private final ChannelHandlerContext ctx = own.pipeline().firstContext();
    private final DefaultHttp2FrameWriter writer =
            new DefaultHttp2FrameWriter(Http2HeadersEncoder.NEVER_SENSITIVE, true);
    private final DefaultHttp2HeadersDecoder decoder =
            new DefaultHttp2HeadersDecoder(true, 1L << 20);
    private final DefaultHttp2FrameReader reader = new DefaultHttp2FrameReader(decoder);
    private final ReceivedFrames received = new ReceivedFrames();
    private final ByteBuf unread = Unpooled.buffer();

    /** Connects, and sends nothing yet. */
    public TestClient(ConnectionSettings settings, RequestHandler requests) {
        this(settings, requests, _ -> {});
    }

    /**
     * @param prepare gets the server's end before it has a handler
     */
    public TestClient(
            ConnectionSettings settings, RequestHandler requests, Consumer<Channel> prepare) {
        prepare.accept(socket);
        own.config().setAllocator(new UnpooledByteBufAllocator(false));
        socket.pipeline().addLast(new ConnectionHandler(settings, requests));
    }

    /** Connects, and exchanges the settings. */
    public static TestClient greeted(ConnectionSettings settings, RequestHandler requests) {
        TestClient client = new TestClient(settings, requests);
        client.preface().settings(new Http2Settings()).exchange();
        return client;
    }

    /** Headers from names and values in turn. They are not checked. */
    public static Http2Headers fields(String... texts) {
        Http2Headers headers = new DefaultHttp2Headers(false);
        for (int i = 0; i < texts.length; i += 2) {
            headers.add(texts[i], texts[i + 1]);
        }
        return headers;
    }

    public TestClient preface() {
        return raw(ByteBufUtil.getBytes(Http2CodecUtil.connectionPrefaceBuf()));
    }

    public TestClient raw(byte[] bytes) {
        var _ = ctx.write(Unpooled.wrappedBuffer(bytes));
        return this;
    }

    /** Writes any frame, whether HTTP/2 allows it or not. */
    public TestClient frame(int type, int flags, int stream, byte[] payload) {
        Http2Flags bits = new Http2Flags((short) flags);
        ByteBuf content = Unpooled.wrappedBuffer(payload);
        var _ = writer.writeFrame(ctx, (byte) type, stream, bits, content, ctx.newPromise());
        return this;
    }

    public TestClient headers(int stream, Http2Headers headers, boolean isLast) {
        var _ = writer.writeHeaders(ctx, stream, headers, 0, isLast, ctx.newPromise());
        return this;
    }

    /** Writes headers with a priority and padding. */
    public TestClient paddedHeaders(int stream, Http2Headers headers, int padding) {
        var _ =
                writer.writeHeaders(
                        ctx,
                        stream,
                        headers,
                        0,
                        (short) 16,
                        false,
                        padding,
                        false,
                        ctx.newPromise());
        return this;
    }

    public TestClient data(int stream, byte[] bytes, boolean isLast) {
        return data(stream, bytes, 0, isLast);
    }

    /**
     * Writes data with padding.
     *
     * @param padding including the byte that tells its length
     */
    public TestClient data(int stream, byte[] bytes, int padding, boolean isLast) {
        ByteBuf content = Unpooled.wrappedBuffer(bytes);
        var _ = writer.writeData(ctx, stream, content, padding, isLast, ctx.newPromise());
        return this;
    }

    public TestClient reset(int stream) {
        var _ = writer.writeRstStream(ctx, stream, Http2Error.CANCEL.code(), ctx.newPromise());
        return this;
    }

    public TestClient settings(Http2Settings settings) {
        var _ = writer.writeSettings(ctx, settings, ctx.newPromise());
        return this;
    }

    /** Changes the size with which the windows of this client's streams start. */
    public TestClient initialWindow(int bytes) {
        return settings(new Http2Settings().initialWindowSize(bytes));
    }

    /** Opens the windows so far that they never stop the server. */
    public TestClient wideWindows() {
        return initialWindow(1 << 30).window(0, 1 << 30);
    }

    /** From now on, headers that do not respect this size cannot be decoded. */
    public TestClient headerTable(int bytes) throws Http2Exception {
        decoder.maxHeaderTableSize(bytes);
        return settings(new Http2Settings().headerTableSize(bytes));
    }

    public TestClient window(int stream, int increment) {
        var _ = writer.writeWindowUpdate(ctx, stream, increment, ctx.newPromise());
        return this;
    }

    public TestClient ping(boolean isResponse, long content) {
        var _ = writer.writePing(ctx, isResponse, content, ctx.newPromise());
        return this;
    }

    /** Takes what has been written, so that {@link #exchange} does not send it. */
    public byte[] takeUnsent() {
        ctx.flush();
        return take(own);
    }

    private static byte[] take(EmbeddedChannel channel) {
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        for (ByteBuf part = channel.readOutbound(); part != null; part = channel.readOutbound()) {
            all.writeBytes(ByteBufUtil.getBytes(part));
            part.release();
        }
        return all.toByteArray();
    }

    /** Sends what has been written, and lets the server work. Returns its new frames. */
    public List<String> exchange() {
        return exchange(READ_BYTES);
    }

    /** The same, with this many bytes in each of the server's reads. */
    public List<String> exchange(int readBytes) {
        byte[] bytes = takeUnsent();
        socket.settle();
        for (int at = 0; at < bytes.length && socket.isOpen(); at += readBytes) {
            deliver(Arrays.copyOfRange(bytes, at, Math.min(bytes.length, at + readBytes)));
            socket.pipeline().fireChannelReadComplete();
            socket.settle();
        }
        unread.writeBytes(take(socket));
        try {
            reader.readFrame(ctx, unread, received);
        } catch (Http2Exception e) {
            throw new AssertionError("the server has violated the protocol", e);
        }
        unread.discardReadBytes();
        List<String> frames = List.copyOf(received.lines);
        received.lines.clear();
        return frames;
    }

    /** Passes bytes to the server as a part of a read that goes on, as TLS does with a record. */
    void deliver(byte[] bytes) {
        socket.pipeline().fireChannelRead(allocator.heapBuffer(bytes.length).writeBytes(bytes));
    }

    /** Advances the server's clock, and then exchanges frames. */
    public List<String> after(Duration time) {
        socket.advanceTimeBy(time.toNanos(), TimeUnit.NANOSECONDS);
        return exchange();
    }

    /** Stops reading from the socket, or goes on with that. */
    public void setReading(boolean isReading) {
        socket.setFull(!isReading);
    }

    /** All data that has arrived on a stream. */
    public byte[] body(int stream) {
        return received.body(stream).toByteArray();
    }

    /** The size of the server's buffers, for both directions. */
    public long heldBytes() {
        return allocator.heldBytes();
    }

    /** How many bytes the server's next frames take. They are lost afterwards. */
    int skipFrames() {
        socket.settle();
        return take(socket).length;
    }

    /** The server's end of the connection. */
    public Channel socket() {
        return socket;
    }

    /** Closes the connection without a word. */
    public void disconnect() {
        var _ = socket.pipeline().close();
        socket.settle();
    }

    @Override
    public void close() {
        disconnect();
        socket.releaseOutbound();
        own.finishAndReleaseAll();
        reader.close();
        socket.checkException();
        assertThat(allocator.heldBuffers()).as("buffers that were not released").isZero();
        assertThat(allocator.hasReleasedTwice()).as("a buffer was released twice").isFalse();
    }
}
