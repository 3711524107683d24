package dev.plinth.server.http2;

import static io.netty.handler.codec.http2.Http2CodecUtil.DEFAULT_WINDOW_SIZE;

import io.netty.channel.Channel;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Sends the responses of a connection, as far as the client's windows and the socket allow. The
 * streams take turns of one frame each, so a long list does not delay a watch event.
 *
 * <p>All responses that are ready together cost one wake-up of the event loop and one write. Other
 * threads may call only {@link #wake}.
 */
final class Sender implements Runnable {
    /** After this much data, the event loop serves its other connections first. */
    private static final int ROUND_BYTES = 128 << 10;

    private final Channel channel;
    private final Http2FrameWriter out;
    private final BandwidthPings pings;
    private final Consumer<ServerStream> onResponseEnd;
    private final Consumer<ServerStream> onStall;

    /** Streams that have something to send. */
    private final StreamList awaitingTurn = new StreamList();

    /** Streams whose turn came while the connection's window was closed. They go first. */
    private final StreamList awaitingConnectionWindow = new StreamList();

    /**
     * The streams that other threads have passed to {@link #wake}. Guarded by this object's lock.
     */
    private List<ServerStream> woken = new ArrayList<>();

    /** Whether a call of {@link #run} is pending. Written with the lock held. */
    private volatile boolean isRunPending;

    /**
     * An empty list that is swapped with {@link #woken}, so that taking those streams allocates
     * nothing.
     */
    private List<ServerStream> spareList = new ArrayList<>();

    /** How many more bytes of data the client accepts on this connection. */
    private long connectionWindow = DEFAULT_WINDOW_SIZE;

    private int initialStreamWindow = DEFAULT_WINDOW_SIZE;
    private boolean isRunning;
    private long turnsTaken;
    private long sentBytes;

    /**
     * @param onResponseEnd called when the last frame of a response has been written
     * @param onStall called when a response begins to wait for its stream's window
     */
    Sender(
            Channel channel,
            Http2FrameWriter out,
            BandwidthPings pings,
            Consumer<ServerStream> onResponseEnd,
            Consumer<ServerStream> onStall) {
        this.channel = channel;
        this.out = out;
        this.pings = pings;
        this.onResponseEnd = onResponseEnd;
        this.onStall = onStall;
    }

    /** Reports that a stream has something to send. Any thread may call this. */
    void wake(ServerStream stream) {
        if (channel.eventLoop().inEventLoop()) {
            if (!stream.isClosed) {
                awaitingTurn.add(stream);
                scheduleRunIfIdle();
            }
            return;
        }
        synchronized (this) {
            woken.add(stream);
            if (!markRunPending()) {
                return;
            }
        }
        schedule();
    }

    /** Makes sure that frames which were written outside of {@link #run} are sent. */
    void flushSoon() {
        if (!isRunPending && markRunPending()) {
            schedule();
        }
    }

    /**
     * Announces that the caller will soon call {@link #run} itself, so that no task has to be
     * scheduled for it.
     */
    void expectRun() {
        var _ = markRunPending();
    }

    /** Marks a run as pending. Returns false if one was pending already. */
    private synchronized boolean markRunPending() {
        boolean wasPending = isRunPending;
        isRunPending = true;
        return !wasPending;
    }

    private void schedule() {
        try {
            channel.eventLoop().execute(this);
        } catch (RejectedExecutionException _) {
            // The event loop has stopped, and has closed its connections.
        }
    }

    /**
     * Schedules a {@link #run}, unless one is in progress or pending. Call this when the socket
     * accepts more, or when there is more to send.
     */
    void scheduleRunIfIdle() {
        if (!isRunning) {
            flushSoon();
        }
    }

    /** A number that changes whenever a part of a response is sent. */
    long turnsTaken() {
        return turnsTaken;
    }

    /** How much data all streams have sent. */
    long sentBytes() {
        return sentBytes;
    }

    /**
     * Applies a WINDOW_UPDATE to the connection's window. Returns false if the window then exceeds
     * HTTP/2's maximum.
     */
    boolean openWindow(int increment) {
        connectionWindow += increment;
        return connectionWindow <= Integer.MAX_VALUE;
    }

    /**
     * Applies a WINDOW_UPDATE to a stream's window. Returns false if the window then exceeds
     * HTTP/2's maximum.
     */
    boolean openWindow(ServerStream stream, int increment) {
        stream.sendCredit += increment;
        if (stream.isStalled && streamWindow(stream) > 0) {
            stream.isStalled = false;
            awaitingTurn.add(stream);
        }
        return streamWindow(stream) <= Integer.MAX_VALUE;
    }

    /**
     * Sets the size with which stream windows start, which changes the windows of all open streams
     * by the same amount. Returns false if a window has become too large.
     */
    boolean setInitialWindow(int size, StreamTable streams) {
        boolean grows = size > initialStreamWindow;
        initialStreamWindow = size;
        // Opening by 0 queues each stalled stream whose window is now open, and checks its size.
        return !grows || streams.all().stream().allMatch(stream -> openWindow(stream, 0));
    }

    private long streamWindow(ServerStream stream) {
        return initialStreamWindow + stream.sendCredit;
    }

    /** Removes a closed stream from its list, and drops its unsent response. */
    void forget(ServerStream stream) {
        stream.isStalled = false;
        if (stream.list != null) {
            stream.list.remove(stream);
        }
        stream.discard();
    }

    @Override
    public void run() {
        isRunning = true;
        try {
            queueWokenStreams();
            if (!channel.isWritable()) {
                out.flushFullBuffers();
                if (!channel.isWritable()) {
                    // Short frames share a buffer until the client reads. One buffer for each
                    // would take fifty times their size.
                    return;
                }
            }
            for (int sent = 0; sent < ROUND_BYTES && channel.isWritable(); ) {
                ServerStream stream =
                        canServeAwaitingWindow()
                                ? awaitingConnectionWindow.poll()
                                : awaitingTurn.poll();
                if (stream == null) {
                    break;
                }
                sent += takeTurn(stream);
            }
            out.flush();
        } catch (RuntimeException | Error fault) {
            // A frame may be incomplete, so the connection cannot go on.
            channel.pipeline().fireExceptionCaught(fault);
            return;
        } finally {
            isRunning = false;
        }
        if ((!awaitingTurn.isEmpty() || canServeAwaitingWindow())
                && channel.isWritable()
                && markRunPending()) {
            // Unlike a plain task, a scheduled one lets the loop look at its sockets first.
            var _ = channel.eventLoop().schedule(this, 0, TimeUnit.NANOSECONDS);
        }
    }

    private boolean canServeAwaitingWindow() {
        return connectionWindow > 0 && !awaitingConnectionWindow.isEmpty();
    }

    private void queueWokenStreams() {
        List<ServerStream> taken;
        synchronized (this) {
            isRunPending = false;
            taken = woken;
            woken = spareList;
        }
        for (int i = 0; i < taken.size(); i++) {
            ServerStream stream = taken.get(i);
            if (!stream.isClosed) {
                awaitingTurn.add(stream);
            }
        }
        taken.clear();
        spareList = taken;
    }

    /**
     * Writes the next frames of a stream, with at most one chunk of data, and queues the stream
     * again if it has more. Returns how many bytes of data it has written.
     */
    private int takeTurn(ServerStream stream) {
        turnsTaken++;

        int allowed =
                Math.clamp(
                        Math.min(connectionWindow, streamWindow(stream)),
                        0,
                        ServerStream.CHUNK_BYTES_MAX);
        SendQueue.Remainder remainder = stream.drain(out, stream.id, allowed);
        int sent = stream.drainedBytes;
        // This may write a delayed acknowledgement of a ping with which the client estimates the
        // bandwidth.
        pings.onDataSent(sent);
        connectionWindow -= sent;
        stream.sendCredit -= sent;
        stream.sentBytes += sent;
        sentBytes += sent;
        if (remainder == SendQueue.Remainder.ENDED) {
            onResponseEnd.accept(stream);
        } else if (remainder == SendQueue.Remainder.DATA) {
            if (streamWindow(stream) <= 0) {
                stream.isStalled = true;
                onStall.accept(stream);
            } else {
                (connectionWindow > 0 ? awaitingTurn : awaitingConnectionWindow).add(stream);
            }
        }
        if (stream.hasBecomeReady && !stream.isClosed && stream.listener != null) {
            stream.listener.onReady();
        }
        return sent;
    }
}
