package dev.plinth.server.boot.warmup;

import com.google.protobuf.MessageLite;
import dev.plinth.server.outbound.Endpoint;
import dev.plinth.server.threads.FairRecvAllocator;
import dev.plinth.server.tls.ClientTls;
import dev.plinth.walio.io.Clock;
import io.grpc.MethodDescriptor;
import io.netty.buffer.ByteBuf;
import io.netty.channel.Channel;
import io.netty.channel.EventLoop;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.DefaultHttp2HeadersEncoder;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2Flags;
import io.netty.handler.codec.http2.Http2FrameTypes;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2HeadersEncoder;
import io.netty.util.AsciiString;
import io.netty.util.concurrent.Future;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The warm-up's gRPC client: a connection to a scratch member, which is a temporary member in this
 * process. It sends the same HTTP/2 frames as etcd's Go client. It writes them itself, because a
 * whole gRPC client would give the JIT compilers as much work as the server does. It ignores the
 * server's flow-control windows, so the caller may have at most 1 MiB of requests in flight. Not
 * thread-safe.
 */
final class ScratchClient implements AutoCloseable {
    private static final int TIMEOUT_SECONDS = 30;
    private static final int READ_BYTES_MIN = 64;
    private static final int READ_BYTES_MAX = 64 << 10;

    /** The size of gRPC's message prefix, which has a flag for compression and the length. */
    private static final int PREFIX_BYTES = 5;

    private static final AsciiString TIMEOUT_HEADER = AsciiString.cached("grpc-timeout");

    private final Channel channel;
    private final ScratchResponseReader responses;

    /** Like Go's encoder, this one uses Huffman coding for header texts of any length. */
    private final Http2HeadersEncoder encoder =
            new DefaultHttp2HeadersEncoder(
                    Http2HeadersEncoder.NEVER_SENSITIVE,
                    /* ignoreMaxHeaderListSize= */ true,
                    /* dynamicTableArraySizeHint= */ 64,
                    /* huffCodeThreshold= */ 0);

    private final Map<String, Http2Headers> headers = new HashMap<>();
    private @Nullable ByteBuf unsent;
    private int nextStream = 1;

    private ScratchClient(Channel channel, ScratchResponseReader responses) {
        this.channel = channel;
        this.responses = responses;
    }

    static ScratchClient connect(
            PrivateNetwork network,
            Endpoint member,
            EventLoop loop,
            @Nullable ClientTls tls,
            Clock clock)
            throws IOException, InterruptedException {
        ScratchResponseReader responses = new ScratchResponseReader();
        Future<Channel> connecting =
                network.connect(
                        member,
                        tls != null,
                        loop,
                        connection -> {
                            connection
                                    .config()
                                    .setRecvByteBufAllocator(
                                            new FairRecvAllocator(
                                                    READ_BYTES_MIN, READ_BYTES_MAX, clock));
                            if (tls != null) {
                                tls.secure(connection, member.host(), member.port());
                            }
                            connection.pipeline().addLast(responses);
                        });
        if (!connecting.await(TIMEOUT_SECONDS, TimeUnit.SECONDS) || !connecting.isSuccess()) {
            String reason = connecting.isDone() ? String.valueOf(connecting.cause()) : "timeout";
            throw new IOException("cannot connect to a scratch member: " + reason);
        }
        ScratchClient client = new ScratchClient(connecting.getNow(), responses);
        ByteBuf preface = Http2CodecUtil.connectionPrefaceBuf();
        ScratchResponseReader.writeInitialFrames(client.out().writeBytes(preface));
        client.flush();
        responses.awaitSettings();
        return client;
    }

    /**
     * Makes a call with one response, at the next {@link #flush}.
     *
     * @param hasDeadline whether to tell the server a time limit
     */
    ScratchResponseReader.Response call(
            MethodDescriptor<?, ?> method, MessageLite request, boolean hasDeadline)
            throws IOException {
        ScratchResponseReader.Response response = open(method, hasDeadline);
        send(response.stream(), request, /* isLast= */ true);
        return response;
    }

    /** Begins a call whose requests follow. The result is its first response. */
    ScratchResponseReader.Response open(MethodDescriptor<?, ?> method, boolean hasDeadline)
            throws IOException {
        int stream = nextStream;
        // The streams of clients have odd numbers.
        nextStream += 2;
        Http2Headers fields =
                headers.computeIfAbsent(method.getFullMethodName(), ScratchClient::headers);
        if (hasDeadline) {
            // Go sends the time that is left, which differs for each call. Subtracting the stream
            // ID imitates that.
            int micros = TIMEOUT_SECONDS * 1_000_000 - stream;
            fields.set(TIMEOUT_HEADER, AsciiString.of(Integer.toString(micros).concat("u")));
        } else {
            fields.remove(TIMEOUT_HEADER);
        }
        ByteBuf out = out();
        int start = out.writerIndex();
        // The frame's length is filled in below, once the headers are encoded.
        ScratchResponseReader.writeFrameHeader(
                out, /* length= */ 0, Http2FrameTypes.HEADERS, Http2Flags.END_HEADERS, stream);
        try {
            encoder.encodeHeaders(stream, fields, out);
        } catch (Http2Exception e) {
            throw new IOException(e);
        }
        out.setMedium(start, out.writerIndex() - start - Http2CodecUtil.FRAME_HEADER_LENGTH);
        return responses.expect(stream, method);
    }

    private static Http2Headers headers(String method) {
        Http2Headers fields = new DefaultHttp2Headers(/* validate= */ false);
        String[] texts = {
            ":method", "POST",
            ":scheme", "https",
            ":path", "/".concat(method),
            ":authority", "127.0.0.1:2379",
            "content-type", "application/grpc",
            "user-agent", "grpc-go/1.71.1",
            "te", "trailers",
            "grpc-accept-encoding", "gzip",
            "client-api-version", "3.6"
        };
        for (int i = 0; i < texts.length; i += 2) {
            fields.add(AsciiString.of(texts[i]), AsciiString.of(texts[i + 1]));
        }
        return fields;
    }

    /**
     * Sends a request at the next {@link #flush}, in as many frames as it needs. Only the first
     * frame has gRPC's prefix.
     */
    void send(int stream, MessageLite request, boolean isLast) {
        byte[] message = request.toByteArray();
        ByteBuf out = out();
        int sent = 0;
        // The loop runs at least once, because even an empty message has a prefix.
        for (int prefixBytes = PREFIX_BYTES;
                prefixBytes > 0 || sent < message.length;
                prefixBytes = 0) {
            int room = Http2CodecUtil.DEFAULT_MAX_FRAME_SIZE - prefixBytes;
            int bytes = Math.min(message.length - sent, room);
            int flags = isLast && sent + bytes == message.length ? Http2Flags.END_STREAM : 0;
            ScratchResponseReader.writeFrameHeader(
                    out, prefixBytes + bytes, Http2FrameTypes.DATA, flags, stream);
            if (prefixBytes > 0) {
                out.writeByte(0).writeInt(message.length);
            }
            out.writeBytes(message, sent, bytes);
            sent += bytes;
        }
    }

    void cancel(int stream) {
        responses.forget(stream);
        ScratchResponseReader.writeFrameHeader(
                        out(), Integer.BYTES, Http2FrameTypes.RST_STREAM, /* flags= */ 0, stream)
                .writeInt((int) Http2Error.CANCEL.code());
    }

    private ByteBuf out() {
        if (unsent == null) {
            unsent = channel.alloc().ioBuffer();
        }
        return unsent;
    }

    void flush() {
        if (unsent != null) {
            var _ = channel.writeAndFlush(unsent);
            unsent = null;
        }
    }

    @Override
    public void close() {
        if (unsent != null) {
            unsent.release();
            unsent = null;
        }
        var _ = channel.close();
    }
}
