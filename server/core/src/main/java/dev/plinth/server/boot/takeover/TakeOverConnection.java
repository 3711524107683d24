package dev.plinth.server.boot.takeover;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.walio.io.FileStatus;
import dev.plinth.walio.io.LinuxDisk;
import io.netty.bootstrap.Bootstrap;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelFuture;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.SimpleChannelInboundHandler;
import io.netty.channel.epoll.EpollDomainSocketChannel;
import io.netty.channel.unix.DomainSocketAddress;
import io.netty.channel.unix.DomainSocketReadMode;
import io.netty.channel.unix.FileDescriptor;
import io.netty.channel.unix.PeerCredentials;
import io.netty.handler.codec.LineBasedFrameDecoder;
import java.io.EOFException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The connection between the old and the new process of a take-over, over a Unix socket. Each
 * {@link TakeOverMessage} is a line. Later releases must take over from this one, so the socket's
 * name and these messages keep their meaning:
 *
 * <pre>
 *  new                      old
 *  hello versions=1,…  →
 *                      ←    socket host= port= keyspace=   for each listening socket
 *                      ←    member version= release= wal=  or: refused reason=
 *  descriptors         →
 *                      ←    one byte with SCM_RIGHTS for each socket, in their order
 *  prepare             →    saves the index, and takes a snapshot, while it serves
 *                      ←    prepared
 *  drop number=        →    for each socket that the new process will not use
 *  switch              →    finishes its calls, and closes its files
 *                      ←    released, perhaps with write-path= and a ClosedLog
 *  started             →    ends
 * </pre>
 *
 * <p>The message {@code member} may also have the fields of {@link Served}. The new process must
 * hold an exclusive {@code flock} of the data directory when it connects.
 *
 * <p>If the connection ends before {@code switch}, nothing has changed. If it ends after that and
 * before {@code started}, the old process starts its member again. Both sides ignore unknown
 * fields.
 *
 * <p>The calls block. They throw {@link EOFException} once the connection has ended, and {@link
 * SocketTimeoutException} after the timeout. One thread at a time may use the connection, but any
 * thread may close it.
 */
final class TakeOverConnection implements AutoCloseable {
    /** The version of this protocol. */
    static final String VERSION = "1";

    static final String HELLO = "hello";
    static final String SOCKET = "socket";
    static final String MEMBER = "member";
    static final String REFUSED = "refused";
    static final String DESCRIPTORS = "descriptors";
    static final String PREPARE = "prepare";
    static final String PREPARED = "prepared";
    static final String DROP = "drop";
    static final String SWITCH = "switch";
    static final String RELEASED = "released";
    static final String STARTED = "started";

    private static final int LINE_BYTES_MAX = 16 << 10;
    private static final Object END = new Object();

    private final EpollDomainSocketChannel channel;
    private final PeerCredentials peer;
    private final Runnable afterClose;

    /** What has arrived: lines, descriptors, and {@link #END} once the connection is closed. */
    private final BlockingQueue<Object> received = new LinkedBlockingQueue<>();

    private Duration timeout = Polling.FOR_EVER;

    private TakeOverConnection(EpollDomainSocketChannel channel, Runnable afterClose)
            throws IOException {
        this.channel = channel;
        this.peer = channel.peerCredentials();
        this.afterClose = afterClose;
        channel.pipeline().addLast(new LineBasedFrameDecoder(LINE_BYTES_MAX), new Receiver());
        var _ = channel.closeFuture().addListener(_ -> received.add(END));
    }

    static TakeOverConnection accepted(EpollDomainSocketChannel channel) throws IOException {
        return new TakeOverConnection(channel, /* afterClose= */ () -> {});
    }

    /** Connects to the member of a data directory. Returns null if none listens. */
    static @Nullable TakeOverConnection connect(Path dataDir) throws IOException {
        if (!SocketLoops.hasEpoll()) {
            return null;
        }
        DomainSocketAddress address = addressFor(dataDir);
        SocketLoops loops = SocketLoops.open(/* loops= */ 1);
        CompletableFuture<@Nullable TakeOverConnection> opened = new CompletableFuture<>();
        // The other side may close the connection at once. Only this callback comes early enough
        // to learn who that was.
        ChannelInboundHandlerAdapter onConnect =
                new ChannelInboundHandlerAdapter() {
                    @Override
                    public void channelActive(ChannelHandlerContext ctx) throws IOException {
                        try {
                            EpollDomainSocketChannel channel =
                                    (EpollDomainSocketChannel) ctx.channel();
                            opened.complete(new TakeOverConnection(channel, loops::close));
                        } finally {
                            opened.complete(null);
                        }
                    }
                };
        ChannelFuture connected =
                new Bootstrap()
                        .group(loops.group())
                        .channel(EpollDomainSocketChannel.class)
                        .handler(onConnect)
                        .connect(address)
                        .awaitUninterruptibly();
        TakeOverConnection connection = connected.isSuccess() ? opened.join() : null;
        if (connection == null) {
            loops.close();
        }
        return connection;
    }

    /**
     * The socket address on which the member of a data directory listens. It is in the abstract
     * namespace. A socket file in the directory would break programs that copy it, and its path
     * could be too long.
     */
    static DomainSocketAddress addressFor(Path dataDir) throws IOException {
        return new DomainSocketAddress("\0plinth/take-over/" + directoryId(dataDir));
    }

    /**
     * Identifies a directory by its device and inode. These are the same for all its paths, also in
     * another mount namespace.
     */
    static String directoryId(Path directory) throws IOException {
        FileStatus status = new LinuxDisk().status(directory);
        return String.join(
                ":",
                Integer.toString(status.deviceMajor()),
                Integer.toString(status.deviceMinor()),
                Long.toUnsignedString(status.inode()));
    }

    static int ownerOf(Path path) throws IOException {
        return (Integer) Files.getAttribute(path, "unix:uid");
    }

    /**
     * The other side's process and user, as the kernel reports them. The ID of a process in another
     * PID namespace is 0.
     */
    PeerCredentials peer() {
        return peer;
    }

    /** Sets how long each later call waits for the other process. */
    void setTimeout(Duration newTimeout) {
        timeout = newTimeout;
    }

    void send(TakeOverMessage message) throws IOException {
        write(Unpooled.copiedBuffer(message.encode() + "\n", UTF_8));
    }

    /** Sends a copy of a descriptor. */
    void sendDescriptor(int descriptor) throws IOException {
        write(new FileDescriptor(descriptor));
    }

    private void write(Object item) throws IOException {
        ChannelFuture written = channel.writeAndFlush(item);
        if (!written.awaitUninterruptibly(timeout.toNanos(), TimeUnit.NANOSECONDS)) {
            throw timeoutError();
        }
        if (!written.isSuccess()) {
            throw closedError();
        }
    }

    TakeOverMessage receive() throws IOException {
        return TakeOverMessage.decode(next(String.class));
    }

    /**
     * Asks for the descriptors of {@code count} sockets, and passes each to {@code receiver}, which
     * must close it.
     */
    void receiveDescriptors(int count, IntConsumer receiver) throws IOException {
        // Netty reads either bytes or descriptors. So the other side sends descriptors only after
        // this request, and sends no line until it gets the next request.
        channel.config().setReadMode(DomainSocketReadMode.FILE_DESCRIPTORS);
        send(TakeOverMessage.of(DESCRIPTORS));
        for (int i = 0; i < count; i++) {
            receiver.accept(next(FileDescriptor.class).intValue());
        }
        channel.config().setReadMode(DomainSocketReadMode.BYTES);
    }

    private <T> T next(Class<T> kind) throws IOException {
        Object item;
        try {
            item = received.poll(timeout.toNanos(), TimeUnit.NANOSECONDS);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        }
        if (item == null) {
            throw timeoutError();
        }
        if (!kind.isInstance(item)) {
            // The item is END, or breaks the protocol. Leave an END for the next call.
            received.add(END);
            throw closedError();
        }
        return kind.cast(item);
    }

    private static SocketTimeoutException timeoutError() {
        return new SocketTimeoutException("the other process does not respond");
    }

    private static EOFException closedError() {
        return new EOFException("the other process has closed the connection");
    }

    /** Closes the connection. A call that is waiting in another thread then throws. */
    @Override
    public void close() {
        if (channel.isOpen()) {
            var _ = channel.close();
        }
        afterClose.run();
    }

    private final class Receiver extends SimpleChannelInboundHandler<Object> {
        @Override
        protected void channelRead0(ChannelHandlerContext ctx, Object item) {
            received.add(item instanceof ByteBuf line ? line.toString(UTF_8) : item);
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext ctx, Throwable cause) {
            var _ = ctx.close();
        }
    }
}
