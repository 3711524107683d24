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
    private final StreamList awaitingWindow = new StreamList();

    /**
     * The streams that other threads have passed to {@link #wake}. Guarded by this object's lock.
     */
    private List<ServerStream> woken = new ArrayList<>();

    /** Whether a call of {@link #run} is pending. Written with the lock held. */
    private volatile boolean isDue;

    /**
     * An empty list that is swapped with {@link #woken}, so that taking those streams allocates
     * nothing.
     */
    private List<ServerStream> spare = new ArrayList<>();

    /** How many more bytes of data the client accepts on this connection. */
    private long window = DEFAULT_WINDOW_SIZE;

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
                writable();
            }
            return;
        }
        synchronized (this) {
            woken.add(stream);
            if (!becomeDue()) {
                return;
            }
        }
        schedule();
    }

    /** Makes sure that frames which were written outside of {@link #run} are sent. */
    void flushSoon() {
        if (!isDue && becomeDue()) {
            schedule();
        }
    }

    /**
     * Announces that the caller will soon call {@link #run} itself, so that no task has to be
     * scheduled for it.
     */
    void expectRun() {
        var _ = becomeDue();
    }

    /** Marks a run as pending. Returns false if one was pending already. */
    private synchronized boolean becomeDue() {
        boolean wasDue = isDue;
        isDue = true;
        return !wasDue;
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
    void writable() {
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

    /** Opens the connection's window. Returns false if it has become too large. */
    boolean openWindow(int increment) {
        window += increment;
        return window <= Integer.MAX_VALUE;
    }

    /** Opens a stream's window. Returns false if it has become too large. */
    boolean openWindow(ServerStream stream, int increment) {
        stream.sendCredit += increment;
        if (stream.isStalled && window(stream) > 0) {
            stream.isStalled = false;
            awaitingTurn.add(stream);
        }
        return window(stream) <= Integer.MAX_VALUE;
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

    private long window(ServerStream stream) {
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
            takeWoken();
            for (int sent = 0; sent < ROUND_BYTES && channel.isWritable(); ) {
                ServerStream stream =
                        hasWindowForWaiting() ? awaitingWindow.poll() : awaitingTurn.poll();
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
        if ((!awaitingTurn.isEmpty() || hasWindowForWaiting())
                && channel.isWritable()
                && becomeDue()) {
            // Unlike a plain task, a scheduled one lets the loop look at its sockets first.
            var _ = channel.eventLoop().schedule(this, 0, TimeUnit.NANOSECONDS);
        }
    }

    private boolean hasWindowForWaiting() {
        return window > 0 && !awaitingWindow.isEmpty();
    }

    private void takeWoken() {
        List<ServerStream> taken;
        synchronized (this) {
            isDue = false;
            taken = woken;
            woken = spare;
        }
        for (int i = 0; i < taken.size(); i++) {
            ServerStream stream = taken.get(i);
            if (!stream.isClosed) {
                awaitingTurn.add(stream);
            }
        }
        taken.clear();
        spare = taken;
    }

    /**
     * Writes the next frames of a stream, with at most one chunk of data, and queues the stream
     * again if it has more. Returns how many bytes of data it has written.
     */
    private int takeTurn(ServerStream stream) {
        turnsTaken++;

        int allowed = Math.clamp(Math.min(window, window(stream)), 0, ServerStream.CHUNK_BYTES_MAX);
        SendQueue.Rest rest = stream.drain(out, stream.id, allowed);
        int sent = stream.drainedBytes;
        // This may write the delayed answer to a bandwidth ping.
        pings.sent(sent);
        window -= sent;
        stream.sendCredit -= sent;
        stream.sentBytes += sent;
        sentBytes += sent;
        if (rest == SendQueue.Rest.ENDED) {
            onResponseEnd.accept(stream);
        } else if (rest == SendQueue.Rest.DATA) {
            if (window(stream) <= 0) {
                stream.isStalled = true;
                onStall.accept(stream);
            } else {
                (window > 0 ? awaitingTurn : awaitingWindow).add(stream);
            }
        }
        if (stream.hasBecomeReady && !stream.isClosed && stream.listener != null) {
            stream.listener.ready();
        }
        return sent;
    }
}
