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
 *
 * <p>A stream's memory is counted in one of two places. It is <em>charged</em> if the member's
 * memory budget counts it for the stream's call. The <em>uncharged</em> rest counts toward the
 * {@link ConnectionMemory}.
 */
final class ServerConnection implements Http2FrameReader.Listener {
    /** The content of the ping that follows the announcement of a shutdown. */
    private static final long SHUTDOWN_PING = 1;

    private static final String SHUTDOWN_REASON = "graceful_stop";

    /** The estimated heap for the objects of a stream and its handler, without the headers. */
    private static final int STREAM_OVERHEAD_BYTES = 2 << 10;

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
    private final Runnable onStreamLimitReached;
    private final RequestHandler requestHandler;
    private final Http2FrameReader in;
    private final Http2FrameWriter out;
    private final Sender sender;
    private final FloodGuard floodGuard;
    private final ConnectionActivity activity;
    private final PingPolicy keepAlive;
    private final BandwidthPings bandwidthPings;
    private final RequestHead head = new RequestHead();
    private final StreamTable streams = new StreamTable();
    private final ReceiveWindow window = new ReceiveWindow(ReceiveWindow.CONNECTION_BYTES);
    private State state = State.OPEN;

    /**
     * Whether {@link #drain} has been called. From then on, only that method ends a draining
     * connection, even if its last stream closes.
     */
    private boolean hasDrainBegun;

    private final RecentStreams recentStreams = new RecentStreams();

    /**
     * The highest stream that was accepted. GOAWAY names it, so that the client can retry the
     * requests of higher streams elsewhere.
     */
    private int lastAcceptedStreamId;

    /** The sum of {@link ServerStream#extraHeaderBytes} of the open streams. */
    private int extraHeaderBytes;

    /**
     * The unconsumed bytes of all open streams that no longer count against the connection's
     * window; see {@link #parkUnconsumedBytes}.
     */
    private int parkedBytes;

    /** The sum of {@link ServerStream#unconsumedBytes} and {@link ServerStream#unchargedBytes}. */
    private long streamMemoryBytes;

    /** Null if the connection's memory is not limited. */
    private final @Nullable ConnectionMeter meter;

    /** Creates the connection's state, and sends the server's settings to the client. */
    ServerConnection(
            ChannelHandlerContext ctx, ConnectionSettings settings, RequestHandler requestHandler) {
        Ticker clock = ((AbstractScheduledEventExecutor) ctx.executor()).ticker();
        this.ctx = ctx;
        this.streamWindowBytes =
                settings.hasSmallStreamWindows()
                        ? ReceiveWindow.SMALL_STREAM_BYTES
                        : ReceiveWindow.STREAM_BYTES;
        this.streamsMax = settings.streamsMax();
        this.onStreamLimitReached = settings.onStreamsMax();
        this.requestHandler = requestHandler;
        this.in = new Http2FrameReader(ctx.alloc(), this);
        this.out = new Http2FrameWriter(ctx);
        this.bandwidthPings = new BandwidthPings(ctx.executor(), clock, this::answerBandwidthPing);
        this.sender =
                new Sender(
                        ctx.channel(),
                        out,
                        bandwidthPings,
                        this::responseEnded,
                        this::parkUnconsumedBytes);
        this.activity = ConnectionActivity.of(ctx.channel());
        this.floodGuard = new FloodGuard(clock);
        this.keepAlive =
                new PingPolicy(
                        settings,
                        ctx.executor(),
                        clock,
                        () -> sendPing(/* content= */ 0),
                        this::closeAbruptly);
        this.meter = ConnectionMeter.of(ctx.channel());
        ConnectionMeter.include(ctx.channel(), () -> streamMemoryBytes + in.heldBytes());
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
        keepAlive.onRead();
        try {
            in.read(bytes);
            floodGuard.checkControlFrameCount();
        } catch (Http2Exception e) {
            fail(e);
        }
    }

    /** Call this when the socket accepts more. */
    void onWritable() {
        floodGuard.resetControlFrameCount();
        sender.scheduleRunIfIdle();
    }

    @Override
    public void onHeaders(int streamId, ByteBuf block, boolean endsStream) throws Http2Exception {
        check(streamId % 2 == 1, "HEADERS on a stream that is not the client's");
        boolean isNew = streamId > recentStreams.newestId();
        if (isNew) {
            recentStreams.markOpened(streamId);
        }
        try {
            // The headers of a refused stream must be decoded too, because they change the HPACK
            // table for later requests.
            head.decode(streamId, block);
            if (isNew) {
                open(streamId, endsStream);
            } else {
                onTrailers(streamId, endsStream);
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
                || (meter != null && meter.isEvicted())
                || state.compareTo(State.DRAINING) >= 0) {
            refuse(streamId, Http2Error.REFUSED_STREAM, /* floodWeight= */ 1);
            return;
        }
        lastAcceptedStreamId = streamId;
        extraHeaderBytes += extraBytes;
        ServerStream stream = new ServerStream(this, streamId, extraBytes, streams.size());
        streams.add(stream);
        activity.countRequest();
        setUnchargedBytes(stream, STREAM_OVERHEAD_BYTES + head.heapBytes());
        if (streams.size() == streamsMax) {
            onStreamLimitReached.run();
        }
        StreamListener listener = requestHandler.open(stream, head);
        stream.listener = listener;
        if (stream.isClosed) {
            listener.onClosed(/* isResponseSent= */ false);
        } else if (endsStream) {
            deliver(stream, Unpooled.EMPTY_BUFFER, /* endsStream= */ true);
        }
    }

    /**
     * Records that the stream's objects and headers are now charged to its call, so that only
     * {@code unchargedBytes} still count toward the {@link ConnectionMemory}. Does nothing if the
     * connection's calls are not charged.
     */
    void markChargedToCall(ServerStream stream, int unchargedBytes) {
        if ((meter == null || meter.areCallsCharged) && !stream.isClosed) {
            setUnchargedBytes(stream, unchargedBytes);
        }
    }

    /** Counts a stream's unsent response toward the {@link ConnectionMemory}. */
    void countUnsentResponse(ServerStream stream) {
        if (meter != null && !stream.isClosed) {
            setUnchargedBytes(
                    stream, Math.toIntExact(stream.unchargedBytes + stream.queuedBytes()));
            // Count at once, because the rest of this read may contain a thousand more requests.
            meter.count();
        }
    }

    /** Sets how much of the stream's memory is not charged to its call. */
    private void setUnchargedBytes(ServerStream stream, int bytes) {
        streamMemoryBytes += bytes - stream.unchargedBytes;
        stream.unchargedBytes = bytes;
    }

    /**
     * Handles a HEADERS frame on a stream that is not new. It is valid only as the trailers that
     * end a request.
     */
    private void onTrailers(int streamId, boolean endsStream) throws Http2Exception {
        ServerStream stream = streams.get(streamId);
        if (stream == null) {
            check(!recentStreams.isSkipped(streamId), "stream numbers do not ascend");
            if (recentStreams.isFinished(streamId)) {
                throw Http2Exception.connectionError(
                        Http2Error.STREAM_CLOSED, "HEADERS on a closed stream");
            }
            onUselessFrame();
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
    public void onData(int streamId, ByteBuf bytes, int windowBytes, boolean endsStream)
            throws Http2Exception {
        ServerStream stream = find(streamId);
        checkWindow(window.tryReceive(windowBytes));
        // Only this thread writes the counter, so it needs no atomic addition.
        dataBytes.lazySet(dataBytes.getPlain() + windowBytes);
        if (!bytes.isReadable() && !endsStream) {
            onUselessFrame();
        }
        if (stream == null) {
            reopenConnectionWindow(windowBytes);
            // If neither case below applies, the client has sent this data before it learned of the
            // server's reset, and it is ignored.
            if (recentStreams.isSkipped(streamId)) {
                refuse(streamId, Http2Error.STREAM_CLOSED, FloodGuard.VIOLATION_WEIGHT);
            } else if (recentStreams.isFinished(streamId)) {
                // This is no flood: when grpc-java cancels a call, its reset overtakes queued data.
                refuse(streamId, Http2Error.STREAM_CLOSED, /* floodWeight= */ 0);
            }
            return;
        }
        stream.unconsumedBytes += windowBytes;
        streamMemoryBytes += windowBytes;
        if (stream.hasRequestEnded) {
            refuse(streamId, Http2Error.STREAM_CLOSED, FloodGuard.VIOLATION_WEIGHT);
        } else if (!stream.tryReceive(windowBytes, endsStream)) {
            refuse(streamId, FLOW_CONTROL_ERROR, FloodGuard.VIOLATION_WEIGHT);
        } else {
            int paddingBytes = windowBytes - bytes.readableBytes();
            if (paddingBytes > 0) {
                markConsumed(stream, paddingBytes);
            }
            deliver(stream, bytes, endsStream);
            if (stream.isStalled) {
                parkUnconsumedBytes(stream);
            }
        }
    }

    /**
     * Stops counting a stream's unconsumed bytes against the connection's window. A handler reads
     * no more requests while its client reads no responses, which may last for ever. The other
     * streams must be able to go on meanwhile.
     */
    private void parkUnconsumedBytes(ServerStream stream) {
        int bytes = stream.unconsumedBytes - stream.parkedBytes;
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
            stream.listener.onData(bytes, endsStream);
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
                streamId % 2 == 1 && streamId <= recentStreams.newestId(),
                "frame on a stream that is not open");
        return streams.get(streamId);
    }

    /**
     * Records that the listener has consumed bytes of a request, and reopens the windows for them.
     */
    void markConsumed(ServerStream stream, int bytes) {
        if (stream.isClosed) {
            return;
        }
        stream.unconsumedBytes -= bytes;
        streamMemoryBytes -= bytes;
        if (!stream.hasRequestEnded) {
            sendWindowUpdate(stream.id, stream.receiveWindow().consume(bytes));
        }
        reopenConnectionWindow(stream, bytes);
    }

    /** Widens a stream's receive window so that the client can send this many bytes at once. */
    void widenReceiveWindow(ServerStream stream, int bytes) {
        if (!stream.isClosed && !stream.hasRequestEnded) {
            sendWindowUpdate(stream.id, stream.receiveWindow().widenTo(bytes));
        }
    }

    /**
     * Gives a stream's bytes back to the connection's window, except for those that {@link
     * #parkUnconsumedBytes} has already given back.
     */
    private void reopenConnectionWindow(ServerStream stream, int bytes) {
        int parked = Math.min(bytes, stream.parkedBytes);
        stream.parkedBytes -= parked;
        parkedBytes -= parked;
        reopenConnectionWindow(bytes - parked);
    }

    private void reopenConnectionWindow(int bytes) {
        sendWindowUpdate(/* streamId= */ 0, window.consume(bytes));
    }

    private void sendWindowUpdate(int streamId, int bytes) {
        if (bytes > 0 && state != State.ENDED) {
            floodGuard.countControlFrame(channel().isWritable());
            out.windowUpdate(streamId, bytes);
            sender.flushSoon();
        }
    }

    @Override
    public void onReset(int streamId) throws Http2Exception {
        ServerStream stream = find(streamId);
        if (stream != null) {
            recentStreams.markFinished(streamId);
            close(stream);
        }
    }

    void reset(ServerStream stream, Http2Error reason) {
        if (!stream.isClosed) {
            floodGuard.countControlFrame(channel().isWritable());
            out.reset(stream.id, reason);
            sender.flushSoon();
            close(stream);
        }
    }

    /**
     * Resets a stream because of what its client has sent.
     *
     * @param floodWeight the number of useless frames that the {@link FloodGuard} counts for this
     * @throws Http2Exception if the client has exceeded that guard's limit
     */
    private void refuse(int streamId, Http2Error reason, int floodWeight) throws Http2Exception {
        floodGuard.countUselessFrames(floodWeight);
        floodGuard.countControlFrame(channel().isWritable());
        out.reset(streamId, reason);
        // Closes the stream if it is open, as if the client had reset it. Frames that are still on
        // their way are then ignored.
        onReset(streamId);
        recentStreams.markResetByServer(streamId);
    }

    @Override
    public void onSettings(boolean shrinksTable, int initialWindow) throws Http2Exception {
        // Every SETTINGS frame counts toward the flood limit, because a client needs only a few.
        onUselessFrame();
        floodGuard.countControlFrame(channel().isWritable());
        if (shrinksTable) {
            out.stopUsingHpackTable();
        }
        if (initialWindow >= 0) {
            checkWindow(sender.setInitialWindow(initialWindow, streams));
        }
        out.settingsAck();
    }

    @Override
    public void onPing(boolean isAck, long content) throws Http2Exception {
        if (!isAck) {
            keepAlive.onPing(!streams.isEmpty(), sender.turnsTaken());
            floodGuard.countControlFrame(channel().isWritable());
            if (!bandwidthPings.tryHandle(content)) {
                out.ping(/* isAck= */ true, content);
            }
        } else if (content == SHUTDOWN_PING && state == State.WARNED) {
            refuseFurtherStreams();
            closeIfDrained();
        }
    }

    private void answerBandwidthPing() {
        out.ping(/* isAck= */ true, BandwidthPings.PAYLOAD);
        // Flushes the answer. If the sender is running, it flushes at the end of its run.
        sender.scheduleRunIfIdle();
    }

    private void sendPing(long content) {
        out.ping(/* isAck= */ false, content);
        sender.flushSoon();
    }

    @Override
    public void onWindowUpdate(int streamId, int increment) throws Http2Exception {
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
    public void onUselessFrame() throws Http2Exception {
        floodGuard.countUselessFrames(/* weight= */ 1);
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
            recentStreams.markFinished(stream.id);
        }
        streams.remove(stream);
        if (streams.isEmpty()) {
            activity.markIdle();
        }
        extraHeaderBytes -= stream.extraHeaderBytes;
        streamMemoryBytes -= stream.unconsumedBytes + stream.unchargedBytes;
        sender.forget(stream);
        reopenConnectionWindow(stream, stream.unconsumedBytes);
        if (stream.listener != null) {
            stream.listener.onClosed(stream.hasResponseEnded);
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
            out.goAway(Integer.MAX_VALUE, NO_ERROR, SHUTDOWN_REASON);
            sendPing(SHUTDOWN_PING);
        }
    }

    private void refuseFurtherStreams() {
        state = State.DRAINING;
        out.goAway(lastAcceptedStreamId, NO_ERROR, SHUTDOWN_REASON);
    }

    /**
     * Takes the next step toward the connection's end, for {@link ConnectionHandler#drain}. Returns
     * whether it has ended.
     */
    boolean drain(boolean isGraceOver) {
        if (!hasDrainBegun) {
            hasDrainBegun = true;
            listeners().forEach(StreamListener::onDraining);
            shutDown();
        } else if (state == State.WARNED && isGraceOver) {
            refuseFurtherStreams();
            sender.flushSoon();
        } else if (state == State.DRAINING
                && listeners().noneMatch(one -> one.delaysDrain(isGraceOver))) {
            sender.run();
            end();
            var _ = ctx.writeAndFlush(Unpooled.EMPTY_BUFFER).addListener(_ -> endOutput());
        }
        return state == State.ENDED;
    }

    boolean awaitsResult() {
        return streams.all().stream()
                .anyMatch(stream ->
                        stream.hasRequestEnded
                                && !stream.hasResponseBegun()
                                && stream.listener != null
                                && stream.listener.delaysDrain(/* isGraceOver= */ true));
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
                            .schedule(
                                    this::closeAbruptly,
                                    FloodGuard.PERIOD_NANOS,
                                    TimeUnit.NANOSECONDS);
        } else {
            closeAbruptly();
        }
    }

    /** Discards all that the client still sends. Safe from within a read or a write. */
    void stopReading() {
        state = State.ENDED;
    }

    /** Closes the connection at once. Its client may repeat the requests that are on their way. */
    void dismiss() {
        if (state != State.ENDED) {
            refuseFurtherStreams();
        }
        closeAbruptly();
    }

    /** Closes all streams and the socket at once. */
    private void closeAbruptly() {
        end();
        var _ = ConnectionHandler.closeAbruptly(channel());
    }

    /** Closes all streams without telling the client, and releases all memory. */
    void end() {
        state = State.ENDED;
        streams.all().forEach(this::close);
        keepAlive.stop();
        bandwidthPings.cancelTimer();
        in.release();
        out.flush();
    }
}
