package dev.plinth.server.boot.warmup;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.clients.api.CallMetrics;
import dev.plinth.server.clients.api.Services;
import dev.plinth.server.clients.call.Measurements;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.clients.listener.ClientListener;
import dev.plinth.server.clients.listener.ListenerOptions;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.rpc.Meter;
import dev.plinth.server.rpc.MethodTable;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.local.LocalAddress;
import io.netty.channel.local.LocalChannel;
import io.netty.channel.local.LocalIoHandler;
import io.netty.channel.local.LocalServerChannel;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2FrameTypes;
import io.netty.util.ReferenceCountUtil;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * Sends puts, transactions and gets to a member's services, as HTTP/2 frames on a connection in
 * memory. So they take the way of a client's calls, except for the socket.
 */
public final class WarmUpCalls {
    /** The virtual machine decides whether to compile a method after 128 and 256 calls. */
    public static final int ROUNDS = 260;

    private static final int LIMIT_SECONDS = 10;
    private static final int MESSAGE_BYTES_MAX = 1 << 20;
    private static final ByteString VALUE = ByteString.copyFrom(new byte[200]);

    // Flags of HTTP/2 frames.
    private static final int END_HEADERS = 4;
    private static final int END_STREAM = 1;

    private final byte[] put = headers(KVGrpc.getPutMethod());
    private final byte[] txn = headers(KVGrpc.getTxnMethod());
    private final byte[] range = headers(KVGrpc.getRangeMethod());
    private final BlockingQueue<Status> ends = new LinkedBlockingQueue<>();
    private int nextStream = 1;

    private WarmUpCalls() {}

    /**
     * Makes the calls. Each round creates a key, puts it again and reads it.
     *
     * @param context of a member whose data does not matter
     * @param threads creates the thread of the connection
     * @param isWanted asked before each round
     * @return how many rounds were made
     * @throws IOException if a call fails or gets no response
     */
    public static int run(ServiceContext context, ThreadFactory threads, BooleanSupplier isWanted)
            throws IOException, InterruptedException {
        WarmUpCalls calls = new WarmUpCalls();
        EventLoopGroup group =
                new MultiThreadIoEventLoopGroup(1, threads, LocalIoHandler.newFactory());
        LocalAddress address = new LocalAddress(WarmUpCalls.class);
        try (SocketLoops loops =
                        new SocketLoops(
                                group, LocalServerChannel.class, LocalChannel.class, false);
                ClientListener _ = calls.listen(context, address, loops)) {
            Channel client =
                    new Bootstrap()
                            .group(group)
                            .channel(LocalChannel.class)
                            .handler(new Discarding())
                            .connect(address)
                            .sync()
                            .channel();
            var _ = client.writeAndFlush(opening());
            int round = 0;
            while (round < ROUNDS && isWanted.getAsBoolean()) {
                calls.round(client, "warm/up/".concat(Integer.toString(round++)));
            }
            return round;
        }
    }

    private ClientListener listen(ServiceContext context, LocalAddress address, SocketLoops loops)
            throws IOException {
        Measurements measurements = context.measurements();
        CallMetrics metrics = new CallMetrics(measurements.metrics(), false, measurements.clock());
        ListenerOptions usual = ListenerOptions.DEFAULT;
        return ClientListener.start(
                address,
                loops,
                new ListenerOptions(
                        usual.concurrentStreamsMax(),
                        usual.keepAliveMinTimeNanos(),
                        usual.keepAliveIntervalNanos(),
                        usual.keepAliveTimeoutNanos(),
                        context.memory(),
                        false,
                        null),
                new MethodTable(
                        new Services(context, false).methods(_ -> Meter.NONE),
                        method -> Meter.both(metrics.of(method), new Ends()),
                        MESSAGE_BYTES_MAX),
                null,
                null);
    }

    private void round(Channel client, String name) throws IOException, InterruptedException {
        ByteString key = ByteString.copyFromUtf8(name);
        PutRequest write = PutRequest.newBuilder().setKey(key).setValue(VALUE).build();
        // As Kubernetes creates an object.
        TxnRequest create =
                TxnRequest.newBuilder()
                        .addCompare(
                                Compare.newBuilder()
                                        .setKey(key)
                                        .setTarget(Compare.CompareTarget.MOD)
                                        .setModRevision(0))
                        .addSuccess(RequestOp.newBuilder().setRequestPut(write))
                        .build();
        // The same kind of buffer as a socket's.
        ByteBuf out = ByteBufAllocator.DEFAULT.ioBuffer();
        request(out, txn, create);
        request(out, put, write);
        request(out, range, RangeRequest.newBuilder().setKey(key).build());
        var _ = client.writeAndFlush(out);
        for (int call = 0; call < 3; call++) {
            Status end = ends.poll(LIMIT_SECONDS, TimeUnit.SECONDS);
            if (end == null || !end.isOk()) {
                throw new IOException(end == null ? "a call got no response" : end.toString());
            }
        }
    }

    /** Tells how each call has ended, so that nobody has to decode the responses. */
    private final class Ends implements Meter {
        @Override
        public void ended(Status status) {
            ends.add(status);
        }
    }

    private static final class Discarding extends ChannelInboundHandlerAdapter {
        @Override
        public void channelRead(ChannelHandlerContext ctx, Object message) {
            ReferenceCountUtil.release(message);
        }
    }

    private static ByteBuf opening() {
        ByteBuf out = Unpooled.buffer().writeBytes(Http2CodecUtil.connectionPrefaceBuf());
        frameHeader(out, 0, Http2FrameTypes.SETTINGS, 0, 0);
        // Without this, the responses would have to fit into 64 KiB.
        frameHeader(out, Integer.BYTES, Http2FrameTypes.WINDOW_UPDATE, 0, 0);
        return out.writeInt(MESSAGE_BYTES_MAX);
    }

    private void request(ByteBuf out, byte[] headers, MessageLite request) {
        frameHeader(out, headers.length, Http2FrameTypes.HEADERS, END_HEADERS, nextStream);
        out.writeBytes(headers);
        byte[] message = request.toByteArray();
        // gRPC's prefix of a message: whether it is compressed, and its length.
        int length = 1 + Integer.BYTES + message.length;
        frameHeader(out, length, Http2FrameTypes.DATA, END_STREAM, nextStream);
        out.writeByte(0).writeInt(message.length).writeBytes(message);
        // The streams of clients have odd numbers.
        nextStream += 2;
    }

    private static void frameHeader(ByteBuf out, int length, byte type, int flags, int stream) {
        out.writeMedium(length).writeByte(type).writeByte(flags).writeInt(stream);
    }

    /** Headers in HPACK's simplest form: plain text that is not added to the table. */
    private static byte[] headers(MethodDescriptor<?, ?> method) {
        ByteArrayOutputStream block = new ByteArrayOutputStream();
        header(block, ":method", "POST");
        header(block, ":scheme", "http");
        header(block, ":path", "/".concat(method.getFullMethodName()));
        header(block, ":authority", "memory");
        header(block, "content-type", "application/grpc");
        header(block, "te", "trailers");
        return block.toByteArray();
    }

    private static void header(ByteArrayOutputStream block, String name, String value) {
        block.write(0);
        for (String text : List.of(name, value)) {
            block.write(text.length());
            block.writeBytes(text.getBytes(StandardCharsets.US_ASCII));
        }
    }
}
