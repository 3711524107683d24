package dev.plinth.server.api;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.Compare;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.api.etcdserverpb.PutRequest;
import dev.plinth.api.etcdserverpb.RequestOp;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.server.member.ResponseBody;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerServiceDefinition;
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
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;

/**
 * Answers transactions from a connection in memory. A new process needs a tenth of a second of
 * processor time for its first connection and request, to initialize some hundred classes. It needs
 * several tenths more until the quick compiler has translated their methods. While the member waits
 * for its disk, there is time for that.
 */
public final class WarmUp {
    /** The virtual machine compiles a method after about 200 calls. */
    private static final int CALLS = 300;

    private static final int LIMIT_SECONDS = 10;

    // Flags of HTTP/2 frames.
    private static final int END_HEADERS = 4;
    private static final int END_STREAM = 1;

    private static final String[] HEADERS = {
        ":method", "POST",
        ":scheme", "http",
        ":path", "/" + KVGrpc.getTxnMethod().getFullMethodName(),
        ":authority", "memory",
        "content-type", "application/grpc",
        "te", "trailers"
    };

    private final CountDownLatch answered = new CountDownLatch(CALLS);

    private WarmUp() {}

    /**
     * Runs the calls.
     *
     * @param threads creates the thread that answers them
     * @return whether all were answered
     */
    public static boolean run(ThreadFactory threads) throws IOException, InterruptedException {
        // The metrics of applied requests take their names from this.
        var _ = InternalRaftRequest.getDescriptor();
        return new WarmUp().serve(threads);
    }

    private boolean serve(ThreadFactory threads) throws IOException, InterruptedException {
        EventLoopGroup group =
                new MultiThreadIoEventLoopGroup(1, threads, LocalIoHandler.newFactory());
        LocalAddress address = new LocalAddress(WarmUp.class);
        try (SocketLoops loops =
                        new SocketLoops(
                                group, LocalServerChannel.class, LocalChannel.class, false);
                ClientListener _ =
                        ClientListener.start(
                                address,
                                loops,
                                ListenerOptions.DEFAULT,
                                List.of(service()),
                                new CallExecutors(Runnable::run, Runnable::run),
                                1 << 20,
                                null,
                                null)) {
            Channel client =
                    new Bootstrap()
                            .group(group)
                            .channel(LocalChannel.class)
                            .handler(new Discarding())
                            .connect(address)
                            .sync()
                            .channel();
            var _ = client.writeAndFlush(opening());
            for (int call = 0; call < CALLS; call++) {
                var _ = client.writeAndFlush(request(call));
            }
            return answered.await(LIMIT_SECONDS, TimeUnit.SECONDS);
        }
    }

    private ServerServiceDefinition service() {
        RequestMarshaller<EncodedRequest<TxnRequest>> requests =
                RequestMarshaller.encoding(
                        InternalRaftRequest.TXN_FIELD_NUMBER,
                        TxnRequest.parser(),
                        new EncodedTxnCheck(1),
                        1 << 20);
        return ServerServiceDefinition.builder(KVGrpc.SERVICE_NAME)
                .addMethod(
                        KVGrpc.getTxnMethod().toBuilder(requests, ReplyMarshaller.INSTANCE).build(),
                        (call, _) -> {
                            // As the real handler of unary calls does.
                            call.request(2);
                            return new Answer(call);
                        })
                .build();
    }

    private final class Answer
            extends ServerCall.Listener<ReceivedMessage<EncodedRequest<TxnRequest>>> {
        private final ServerCall<?, Reply> call;

        Answer(ServerCall<?, Reply> call) {
            this.call = call;
        }

        @Override
        public void onHalfClose() {
            call.sendHeaders(new Metadata());
            call.sendMessage(Reply.of(1, 1, 1, 1, ResponseBody.EMPTY));
            call.close(Status.OK, new Metadata());
        }

        @Override
        public void onComplete() {
            answered.countDown();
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
        frame(out, Http2FrameTypes.SETTINGS, 0, 0, Unpooled.EMPTY_BUFFER);
        return out;
    }

    private static ByteBuf request(int call) {
        ByteString key = ByteString.copyFromUtf8("key");
        byte[] request =
                TxnRequest.newBuilder()
                        .addCompare(
                                Compare.newBuilder()
                                        .setKey(key)
                                        .setTarget(Compare.CompareTarget.MOD)
                                        .setModRevision(0))
                        .addSuccess(
                                RequestOp.newBuilder()
                                        .setRequestPut(
                                                PutRequest.newBuilder().setKey(key).setValue(key)))
                        .build()
                        .toByteArray();
        // The same kind of buffer as a socket's.
        ByteBuf out = ByteBufAllocator.DEFAULT.ioBuffer();
        int stream = 2 * call + 1;
        frame(out, Http2FrameTypes.HEADERS, END_HEADERS, stream, headers());
        // gRPC's prefix of a message: whether it is compressed, and its length.
        ByteBuf message =
                Unpooled.buffer().writeByte(0).writeInt(request.length).writeBytes(request);
        frame(out, Http2FrameTypes.DATA, END_STREAM, stream, message);
        return out;
    }

    private static void frame(ByteBuf out, byte type, int flags, int stream, ByteBuf payload) {
        out.writeMedium(payload.readableBytes())
                .writeByte(type)
                .writeByte(flags)
                .writeInt(stream)
                .writeBytes(payload);
    }

    /** Headers in HPACK's simplest form: plain text that is not added to the table. */
    private static ByteBuf headers() {
        ByteBuf block = Unpooled.buffer();
        for (int i = 0; i < HEADERS.length; i += 2) {
            block.writeByte(0);
            text(block, HEADERS[i]);
            text(block, HEADERS[i + 1]);
        }
        return block;
    }

    private static void text(ByteBuf block, String text) {
        block.writeByte(text.length()).writeCharSequence(text, StandardCharsets.US_ASCII);
    }
}
