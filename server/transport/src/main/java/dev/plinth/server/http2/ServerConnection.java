package dev.plinth.server.http2;

import static dev.plinth.server.http2.Http2FrameReader.check;
import static dev.plinth.server.http2.Http2FrameReader.checkWindow;
import static io.netty.handler.codec.http2.Http2Error.FLOW_CONTROL_ERROR;
import static io.netty.handler.codec.http2.Http2Error.NO_ERROR;
import static io.netty.handler.codec.http2.Http2Error.PROTOCOL_ERROR;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.Channel;
import io.netty.channel.ChannelFutureListener;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.socket.DuplexChannel;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.util.concurrent.AbstractScheduledEventExecutor;
import io.netty.util.concurrent.Ticker;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The server's side of an HTTP/2 connection: its streams, and what each frame does to them. Only
 * the connection's event loop uses this class. {@link ConnectionHandler} connects it to Netty.
 */
final class ServerConnection implements Http2FrameReader.Listener {
    /** The content of the ping that follows the announcement of a shutdown. */
    private static final long LAST_PING = 1;

    private static final String SHUTDOWN = "graceful_stop";

    /** The estimated heap for the objects of a stream and its handler, without the headers. */
    private static final int STREAM_BYTES = 2 << 10;

    private enum State {
        OPEN,
        /** The client has been told to open no more streams, but may not know it yet. */
        WARNED,
        /** No more streams are accepted. The connection closes after the last one. */
        DRAINING,
        /** Everything from the client is discarded. */
        ENDED
    }

    final int streamWindowBytes;

    /**
     * The bytes of all DATA frames that have arrived. Other threads read it through {@link
     * #receivedBytes}.
     */
    private final AtomicLong dataBytes = new AtomicLong();

    final LongSupplier receivedBytes = dataBytes::get;
    private final ChannelHandlerContext ctx;
    private final int streamsMax;
    private final Runnable onStreamsMax;
    private final RequestHandler requests;
    private final Http2FrameReader in;
    private final Http2FrameWriter out;
    private final Sender sender;
    private final FloodGuard floodGuard;
    private final KeepAlive keepAlive;
    private final BandwidthPings pings;
    private final RequestHead head = new RequestHead();
    private final StreamTable streams = new StreamTable();
    private final ReceiveWindow window = new ReceiveWindow(ReceiveWindow.CONNECTION_BYTES);
    private State state = State.OPEN;

    /**
     * Whether {@link #drain} has begun. That method then ends the connection, and the close of the
     * last stream does not.
     */
    private boolean hasDrainBegun;

    private final RecentStreams recent = new RecentStreams();

    /**
     * The highest stream that was accepted. GOAWAY names it, so that the client can retry the
     * requests of higher streams elsewhere.
     */
    private int lastAcceptedStreamId;

    /** The sum of {@link ServerStream#extraHeaderBytes} of the open streams. */
    private int extraHeaderBytes;

    /** The sum of {@link ServerStream#parkedBytes} of the open streams. */
    private int parkedBytes;

    /** The sum of {@link ServerStream#heldBytes} and {@link ServerStream#unchargedBytes}. */
    private long streamBytes;

    /** Null if the connection's memory is not limited. */
    private final @Nullable ConnectionMeter meter;

    /** Creates the connection's state, and sends the server's settings to the client. */
    ServerConnection(
            ChannelHandlerContext ctx, ConnectionSettings settings, RequestHandler requests) {
        Ticker clock = ((AbstractScheduledEventExecutor) ctx.executor()).ticker();
        this.ctx = ctx;
        this.streamWindowBytes =
                settings.hasNarrowStreams()
                        ? ReceiveWindow.NARROW_STREAM_BYTES
                        : ReceiveWindow.STREAM_BYTES;
        this.streamsMax = settings.streamsMax();
        this.onStreamsMax = settings.onStreamsMax();
        this.requests = requests;
        this.in = new Http2FrameReader(ctx.alloc(), this);
        this.out = new Http2FrameWriter(ctx);
        this.pings = new BandwidthPings(ctx.executor(), clock, this::answerBandwidthPing);
        this.sender = new Sender(ctx.channel(), out, pings, this::responseEnded, this::park);
        this.floodGuard = new FloodGuard(clock);
        this.keepAlive =
                new KeepAlive(
                        settings,
                        ctx.executor(),
                        clock,
                        () -> sendPing(/* content= */ 0),
                        this::cut);
        this.meter = ConnectionMeter.of(ctx.channel());
        ConnectionMeter.include(ctx.channel(), () -> streamBytes + in.heldBytes());
        out.settings(streamsMax, streamWindowBytes, RequestHead.BYTES_MAX);
        out.windowUpdate(
                /* streamId= */ 0,
                ReceiveWindow.CONNECTION_BYTES - Http2CodecUtil.DEFAULT_WINDOW_SIZE);
        out.flush();
    }

    Channel channel() {
        return ctx.channel();
    }

    Sender sender() {
        return sender;
    }

    /** Handles bytes from the client. The caller must run the sender after the last ones. */
    void read(ByteBuf bytes) {
        sender.expectRun();
        if (state == State.ENDED) {
            if (!floodGuard.mayDiscard(bytes.readableBytes())) {
                channel().config().setAutoRead(false);
            }
            return;
        }
        keepAlive.heard();
        try {
            in.read(bytes);
            floodGuard.checkResponses();
        } catch (Http2Exception e) {
            fail(e);
        }
    }

    /** Call this when the socket accepts more. */
    void writable() {
        floodGuard.forgetResponses();
        sender.writable();
    }

    @Override
    public void headers(int streamId, ByteBuf block, boolean endsStream) throws Http2Exception {
        check(streamId % 2 == 1, "HEADERS on a stream that is not the client's");
        boolean isNew = streamId > recent.newest();
        if (isNew) {
            recent.open(streamId);
        }
        try {
            // The headers of a refused stream must be decoded too, because they change the HPACK
            // table for later requests.
            head.decode(streamId, block);
            if (isNew) {
                open(streamId, endsStream);
            } else {
                trailers(streamId, endsStream);
            }
        } catch (Http2Exception.StreamException e) {
            refuse(streamId, e.error(), FloodGuard.VIOLATION_WEIGHT);
        } finally {
            head.clear();
        }
    }

    private void open(int streamId, boolean endsStream) throws Http2Exception {
        int extraBytes = head.extraBytes();
        if (streams.size() >= streamsMax
                || extraHeaderBytes + extraBytes > RequestHead.EXTRA_BYTES_MAX
                || (meter != null && meter.isCut())
                || state.compareTo(State.DRAINING) >= 0) {
            refuse(streamId, Http2Error.REFUSED_STREAM, /* weight= */ 1);
            return;
        }
        lastAcceptedStreamId = streamId;
        extraHeaderBytes += extraBytes;
        ServerStream stream = new ServerStream(this, streamId, extraBytes, streams.size());
        streams.add(stream);
        setUncharged(stream, STREAM_BYTES + head.heapBytes());
        if (streams.size() == streamsMax) {
            onStreamsMax.run();
        }
        StreamListener listener = requests.open(stream, head);
        stream.listener = listener;
        if (stream.isClosed) {
            listener.closed(/* hasResponse= */ false);
        } else if (endsStream) {
            deliver(stream, Unpooled.EMPTY_BUFFER, /* endsStream= */ true);
        }
    }

    /**
     * Counts only {@code bytes} for the stream's objects and headers toward the {@link
     * ConnectionMemory}, because the memory budget charges its call for the rest. Does nothing if
     * the connection's calls are not charged.
     */
    void chargedExcept(ServerStream stream, int bytes) {
        if ((meter == null || meter.areCallsCharged) && !stream.isClosed) {
            setUncharged(stream, bytes);
        }
    }

    /** Counts a stream's unsent response toward the {@link ConnectionMemory}. */
    void countResponse(ServerStream stream) {
        if (meter != null && !stream.isClosed) {
            setUncharged(stream, Math.toIntExact(stream.unchargedBytes + stream.waitingBytes()));
            // Count at once, because the rest of this read may contain a thousand more requests.
            meter.count();
        }
    }

    private void setUncharged(ServerStream stream, int bytes) {
        streamBytes += bytes - stream.unchargedBytes;
        stream.unchargedBytes = bytes;
    }

    /**
     * Handles a HEADERS frame on a stream that is not new. It is valid only as the trailers that
     * end a request.
     */
    private void trailers(int streamId, boolean endsStream) throws Http2Exception {
        ServerStream stream = streams.get(streamId);
        if (stream == null) {
            check(!recent.isSkipped(streamId), "stream numbers do not ascend");
            if (recent.isFinished(streamId)) {
                throw Http2Exception.connectionError(
                        Http2Error.STREAM_CLOSED, "HEADERS on a closed stream");
            }
            useless();
        } else if (stream.hasRequestEnded) {
            refuse(streamId, Http2Error.STREAM_CLOSED, FloodGuard.VIOLATION_WEIGHT);
        } else if (!endsStream) {
            refuse(streamId, PROTOCOL_ERROR, FloodGuard.VIOLATION_WEIGHT);
        } else {
            deliver(stream, Unpooled.EMPTY_BUFFER, /* endsStream= */ true);
        }
    }

    @Override
    public boolean awaitsData(int streamId) {
        ServerStream stream = streams.get(streamId);
        return stream != null && !stream.hasRequestEnded;
    }

    @Override
    public void data(int streamId, ByteBuf bytes, int windowBytes, boolean endsStream)
            throws Http2Exception {
        ServerStream stream = find(streamId);
        checkWindow(window.take(windowBytes));
        // Only this thread writes the counter, so it needs no atomic addition.
        dataBytes.lazySet(dataBytes.getPlain() + windowBytes);
        if (!bytes.isReadable() && !endsStream) {
            useless();
        }
        if (stream == null) {
            reopenConnectionWindow(windowBytes);
            // If neither case below applies, the client has sent this data before it learned of the
            // server's reset, and it is ignored.
            if (recent.isSkipped(streamId)) {
                refuse(streamId, Http2Error.STREAM_CLOSED, FloodGuard.VIOLATION_WEIGHT);
            } else if (recent.isFinished(streamId)) {
                // This is no flood: when grpc-java cancels a call, its reset overtakes queued data.
                refuse(streamId, Http2Error.STREAM_CLOSED, /* weight= */ 0);
            }
            return;
        }
        stream.heldBytes += windowBytes;
        streamBytes += windowBytes;
        if (stream.hasRequestEnded) {
            refuse(streamId, Http2Error.STREAM_CLOSED, FloodGuard.VIOLATION_WEIGHT);
        } else if (!stream.take(windowBytes, endsStream)) {
            refuse(streamId, FLOW_CONTROL_ERROR, FloodGuard.VIOLATION_WEIGHT);
        } else {
            int paddingBytes = windowBytes - bytes.readableBytes();
            if (paddingBytes > 0) {
                consumed(stream, paddingBytes);
            }
            deliver(stream, bytes, endsStream);
            if (stream.isStalled) {
                park(stream);
            }
        }
    }

    /**
     * Stops counting a stream's unconsumed bytes against the connection's window. A handler reads
     * no more requests while its client reads no responses, which may last for ever. The other
     * streams must be able to go on meanwhile.
     */
    private void park(ServerStream stream) {
        int bytes = stream.heldBytes - stream.parkedBytes;
        if (parkedBytes + bytes > ReceiveWindow.PARKED_BYTES_MAX) {
            reset(stream, Http2Error.ENHANCE_YOUR_CALM);
        } else {
            stream.parkedBytes += bytes;
            parkedBytes += bytes;
            reopenConnectionWindow(bytes);
        }
    }

    private void deliver(ServerStream stream, ByteBuf bytes, boolean endsStream) {
        stream.hasRequestEnded = endsStream;
        if (stream.listener != null) {
            stream.listener.data(bytes, endsStream);
        }
        if (endsStream && stream.hasResponseEnded) {
            close(stream);
        }
    }

    /**
     * Returns the open stream with this number, or null if it has closed. Fails the connection if
     * the client cannot have opened that number yet.
     */
    private @Nullable ServerStream find(int streamId) throws Http2Exception {
        check(
                streamId % 2 == 1 && streamId <= recent.newest(),
                "frame on a stream that is not open");
        return streams.get(streamId);
    }

    /**
     * Records that the listener has consumed bytes of a request, and reopens the windows for them.
     */
    void consumed(ServerStream stream, int bytes) {
        if (stream.isClosed) {
            return;
        }
        stream.heldBytes -= bytes;
        streamBytes -= bytes;
        if (!stream.hasRequestEnded) {
            sendWindowUpdate(stream.id, stream.receiveWindow().free(bytes));
        }
        reopenConnectionWindow(stream, bytes);
    }

    /** Widens a stream's receive window so that the client can send this many bytes at once. */
    void expect(ServerStream stream, int bytes) {
        if (!stream.isClosed && !stream.hasRequestEnded) {
            sendWindowUpdate(stream.id, stream.receiveWindow().expect(bytes));
        }
    }

    /**
     * Gives a stream's bytes back to the connection's window, except for those that {@link #park}
     * has already given back.
     */
    private void reopenConnectionWindow(ServerStream stream, int bytes) {
        int parked = Math.min(bytes, stream.parkedBytes);
        stream.parkedBytes -= parked;
        parkedBytes -= parked;
        reopenConnectionWindow(bytes - parked);
    }

    private void reopenConnectionWindow(int bytes) {
        sendWindowUpdate(/* streamId= */ 0, window.free(bytes));
    }

    private void sendWindowUpdate(int streamId, int bytes) {
        if (bytes > 0 && state != State.ENDED) {
            floodGuard.countResponse(channel().isWritable());
            out.windowUpdate(streamId, bytes);
            sender.flushSoon();
        }
    }

    @Override
    public void reset(int streamId) throws Http2Exception {
        ServerStream stream = find(streamId);
        if (stream != null) {
            recent.finish(streamId);
            close(stream);
        }
    }

    void reset(ServerStream stream, Http2Error reason) {
        if (!stream.isClosed) {
            floodGuard.countResponse(channel().isWritable());
            out.reset(stream.id, reason);
            sender.flushSoon();
            close(stream);
        }
    }

    /**
     * Resets a stream because of what its client has sent.
     *
     * @param weight the number of useless frames that the {@link FloodGuard} counts for this
     * @throws Http2Exception if the client has exceeded that guard's limit
     */
    private void refuse(int streamId, Http2Error reason, int weight) throws Http2Exception {
        floodGuard.count(weight);
        floodGuard.countResponse(channel().isWritable());
        out.reset(streamId, reason);
        // Closes the stream if it is open, as if the client had reset it. Frames that are still on
        // their way are then ignored.
        reset(streamId);
        recent.excuse(streamId);
    }

    @Override
    public void settings(boolean shrinksTable, int initialWindow) throws Http2Exception {
        // Every SETTINGS frame counts toward the flood limit, because a client needs only a few.
        useless();
        floodGuard.countResponse(channel().isWritable());
        if (shrinksTable) {
            out.giveUpTable();
        }
        if (initialWindow >= 0) {
            checkWindow(sender.setInitialWindow(initialWindow, streams));
        }
        out.settingsResponse();
    }

    @Override
    public void ping(boolean isResponse, long content) throws Http2Exception {
        if (!isResponse) {
            keepAlive.pinged(!streams.isEmpty(), sender.turnsTaken());
            floodGuard.countResponse(channel().isWritable());
            if (!pings.take(content)) {
                out.ping(/* isResponse= */ true, content);
            }
        } else if (content == LAST_PING && state == State.WARNED) {
            refuseFurtherStreams();
            closeIfDrained();
        }
    }

    private void answerBandwidthPing() {
        out.ping(/* isResponse= */ true, BandwidthPings.CONTENT);
        // Flushes the answer. If the sender is running, it flushes at the end of its run.
        sender.writable();
    }

    private void sendPing(long content) {
        out.ping(/* isResponse= */ false, content);
        sender.flushSoon();
    }

    @Override
    public void windowUpdate(int streamId, int increment) throws Http2Exception {
        if (streamId == 0) {
            check(increment > 0, "WINDOW_UPDATE of zero");
            checkWindow(sender.openWindow(increment));
            return;
        }
        ServerStream stream = find(streamId);
        if (increment == 0) {
            refuse(streamId, PROTOCOL_ERROR, FloodGuard.VIOLATION_WEIGHT);
        } else if (stream != null && !sender.openWindow(stream, increment)) {
            refuse(streamId, FLOW_CONTROL_ERROR, FloodGuard.VIOLATION_WEIGHT);
        }
    }

    @Override
    public void useless() throws Http2Exception {
        floodGuard.count(/* weight= */ 1);
    }

    private void responseEnded(ServerStream stream) {
        stream.hasResponseEnded = true;
        if (stream.hasRequestEnded) {
            close(stream);
        } else if (!stream.readsAfterResponse) {
            reset(stream, NO_ERROR);
        }
    }

    private void close(ServerStream stream) {
        if (stream.isClosed) {
            return;
        }
        stream.isClosed = true;
        if (stream.hasRequestEnded && stream.hasResponseEnded) {
            recent.finish(stream.id);
        }
        streams.remove(stream);
        extraHeaderBytes -= stream.extraHeaderBytes;
        streamBytes -= stream.heldBytes + stream.unchargedBytes;
        sender.forget(stream);
        reopenConnectionWindow(stream, stream.heldBytes);
        if (stream.listener != null) {
            stream.listener.closed(stream.hasResponseEnded);
        }
        closeIfDrained();
    }

    /**
     * Tells the client to open no more streams, and closes the connection after the last one.
     * Requests that are already on their way are still served. A ping follows the announcement, and
     * all those requests arrive before the client's response to it.
     */
    void shutDown() {
        if (state == State.OPEN) {
            state = State.WARNED;
            // The highest possible stream number means that no request is refused yet.
            out.goAway(Integer.MAX_VALUE, NO_ERROR, SHUTDOWN);
            sendPing(LAST_PING);
        }
    }

    private void refuseFurtherStreams() {
        state = State.DRAINING;
        out.goAway(lastAcceptedStreamId, NO_ERROR, SHUTDOWN);
    }

    /**
     * Takes the next step toward the connection's end, for {@link ConnectionHandler#drain}. Returns
     * whether it has ended.
     */
    boolean drain(boolean isLate) {
        if (!hasDrainBegun) {
            hasDrainBegun = true;
            listeners().forEach(StreamListener::draining);
            shutDown();
        } else if (state == State.WARNED && isLate) {
            refuseFurtherStreams();
            sender.flushSoon();
        } else if (state == State.DRAINING && listeners().noneMatch(one -> one.isAwaited(isLate))) {
            sender.run();
            end();
            var _ = ctx.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(_ -> endOutput());
        }
        return state == State.ENDED;
    }

    private Stream<StreamListener> listeners() {
        return streams.all().stream().flatMap(stream -> Stream.ofNullable(stream.listener));
    }

    private void endOutput() {
        var _ = channel() instanceof DuplexChannel socket ? socket.shutdownOutput() : ctx.close();
    }

    private void closeIfDrained() {
        if (state == State.DRAINING && streams.isEmpty() && !hasDrainBegun) {
            state = State.ENDED;
            out.flush();
            ctx.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(ChannelFutureListener.CLOSE);
        }
    }

    /**
     * Ends the connection, and tells the client why. After a flood, the socket stays open for
     * another second, in which everything from the client is discarded. This keeps a client from
     * reconnecting in a loop, which would disturb others as much as its frames did.
     */
    private void fail(Http2Exception cause) {
        String reason = String.valueOf(cause.getMessage());
        out.goAway(lastAcceptedStreamId, cause.error(), reason);
        end();
        if (reason.equals(FloodGuard.TOO_MANY_FRAMES)) {
            var _ =
                    ctx.executor()
                            .schedule(this::cut, FloodGuard.PERIOD_NANOS, TimeUnit.NANOSECONDS);
        } else {
            cut();
        }
    }

    /** Discards all that the client still sends. Safe from within a read or a write. */
    void stopReading() {
        state = State.ENDED;
    }

    /** Closes all streams and the socket at once. */
    private void cut() {
        end();
        var _ = ConnectionHandler.cut(channel());
    }

    /** Closes all streams without telling the client, and releases all memory. */
    void end() {
        state = State.ENDED;
        streams.all().forEach(this::close);
        keepAlive.stop();
        pings.stop();
        in.release();
        out.flush();
    }
}
