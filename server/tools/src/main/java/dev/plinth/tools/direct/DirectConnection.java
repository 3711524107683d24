package dev.plinth.tools.direct;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.client.engine.RpcClientSettings;
import dev.plinth.tools.direct.Frames.Frame;
import io.grpc.Deadline;
import io.grpc.Status;
import io.netty.handler.codec.http2.Http2Error;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A minimal HTTP/2 client connection for {@link DirectCalls}, which makes gRPC calls without a gRPC
 * channel. It carries one call at a time, and only one thread at a time may use it.
 */
final class DirectConnection implements AutoCloseable {
    /** Adds TLS to a connection, if it needs that. */
    @FunctionalInterface
    interface TlsWrapper {
        ByteTransport wrap(ByteTransport tcp) throws IOException;
    }

    // The IDs of HTTP/2's settings.
    private static final short ENABLE_PUSH = 2;
    private static final short MAX_CONCURRENT_STREAMS = 3;
    private static final short INITIAL_WINDOW_SIZE = 4;

    /** The size with which each flow-control window of HTTP/2 begins. */
    private static final int DEFAULT_WINDOW_BYTES = 65_535;

    /** The error code with which a server resets a stream that it has not processed. */
    private static final int REFUSED_STREAM = 7;

    /**
     * The least time before a keep-alive ping. grpc-java has this limit too, whatever the user asks
     * for.
     */
    private static final long KEEP_ALIVE_NANOS_MIN = TimeUnit.SECONDS.toNanos(10);

    /**
     * How long an idle connection may be reused. Nothing reads from it between calls, so the server
     * may have closed it unnoticed.
     */
    private static final long REUSE_IDLE_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(100);

    /**
     * A connection that has carried this many bytes gets no further call. This class does not keep
     * track of the flow-control windows, and enlarges its receive window only at the start. The
     * limit makes sure that the windows still have room for each call.
     */
    private static final int REUSE_BYTES_MAX = DEFAULT_WINDOW_BYTES - Frames.PAYLOAD_MAX;

    private final RpcClientSettings settings;
    private final HeaderCodec codec = new HeaderCodec();
    private final ByteArrayOutputStream headerBlock = new ByteArrayOutputStream();
    private final ByteTransport transport;
    private final Frames frames;
    private @Nullable Deadline deadline;

    /** How long the next wait for the server may take, unless the deadline comes first. */
    private long silenceNanosMax;

    private long lastHeardNanos;
    private long carriedBytes;

    /**
     * The stream ID of the current call. Each call adds 2, because a client's IDs are 1, 3, 5 and
     * so on.
     */
    private int streamId = -1;

    /** How many bytes the server accepts on a new stream. */
    private int streamWindow = DEFAULT_WINDOW_BYTES;

    private boolean takesCalls = true;
    private boolean headerBlockEndsStream;

    /** Whether the server has declared that it did not process the current call. */
    private boolean wasRefused;

    /** Why the server has announced the end of the connection; null if it has not. */
    private @Nullable Status goAwayStatus;

    /**
     * Connects, and waits for the server's settings. They prove that it speaks HTTP/2 and has
     * accepted the client's certificate.
     *
     * @param waitNanos how long the server may be silent
     */
    DirectConnection(
            RpcClientSettings settings,
            InetSocketAddress address,
            TlsWrapper tlsWrapper,
            long waitNanos,
            @Nullable Deadline deadline)
            throws IOException {
        this.settings = settings;
        this.silenceNanosMax = waitNanos;
        this.deadline = deadline;
        TcpTransport tcp = new TcpTransport(this::nanosLeft);
        ByteTransport outermost = tcp;
        try {
            tcp.connect(address);
            outermost = tlsWrapper.wrap(tcp);
            this.transport = outermost;
            this.frames = new Frames(outermost);
            exchangeSettings();
        } catch (IOException | RuntimeException e) {
            outermost.close();
            throw e;
        }
    }

    private long nanosLeft() {
        return deadline == null
                ? silenceNanosMax
                : Math.min(silenceNanosMax, deadline.timeRemaining(TimeUnit.NANOSECONDS));
    }

    /**
     * Sends this client's settings, with the largest possible windows, and applies those of the
     * server.
     */
    private void exchangeSettings() throws IOException {
        ByteBuffer ownSettings = ByteBuffer.allocate(2 * (Short.BYTES + Integer.BYTES));
        ownSettings.putShort(ENABLE_PUSH).putInt(0);
        ownSettings.putShort(INITIAL_WINDOW_SIZE).putInt(Integer.MAX_VALUE);
        frames.add(Frames.SETTINGS, /* flags= */ 0, /* stream= */ 0, ownSettings.array());
        ByteBuffer increment = ByteBuffer.allocate(Integer.BYTES);
        frames.add(
                Frames.WINDOW_UPDATE,
                /* flags= */ 0,
                /* stream= */ 0,
                increment.putInt(Integer.MAX_VALUE - DEFAULT_WINDOW_BYTES).array());
        frames.flush();
        Frame first = frames.read();
        if (first.type() != Frames.SETTINGS || first.has(Frames.ACK)) {
            throw new ProtocolException("the server does not begin with its settings");
        }
        applySettings(first.payload());
        lastHeardNanos = System.nanoTime();
    }

    /** Applies the server's settings, and queues their acknowledgement. */
    private void applySettings(ByteBuffer serverSettings) {
        while (serverSettings.hasRemaining()) {
            short settingId = serverSettings.getShort();
            int value = serverSettings.getInt();
            if (settingId == INITIAL_WINDOW_SIZE) {
                streamWindow = value;
            } else if (settingId == MAX_CONCURRENT_STREAMS && value == 0) {
                takesCalls = false;
            }
        }
        frames.add(Frames.SETTINGS, Frames.ACK, /* stream= */ 0, new byte[0]);
    }

    boolean canSend(int bodyBytes) {
        return takesCalls && bodyBytes <= streamWindow;
    }

    /** Whether this connection may be reused for another call. */
    boolean isReusable() {
        return takesCalls
                && carriedBytes < REUSE_BYTES_MAX
                && System.nanoTime() - lastHeardNanos < REUSE_IDLE_NANOS_MAX;
    }

    /**
     * Sends a call and waits for its end.
     *
     * @param headers the encoded headers; like the body, it must fit into one frame
     * @return null if the server has declared that it did not process the call
     */
    @Nullable Response call(byte[] headers, byte[] body, @Nullable Deadline callDeadline) {
        Response response = new Response(settings.receiveBytesMax());
        deadline = callDeadline;
        streamId += 2;
        carriedBytes += body.length;
        frames.add(Frames.HEADERS, Frames.END_HEADERS, streamId, headers);
        frames.add(Frames.DATA, Frames.END_STREAM, streamId, body);
        try {
            frames.flush();
            while (response.status() == null && !wasRefused) {
                handle(nextFrame(), response);
            }
        } catch (IOException | RuntimeException e) {
            failCall(e, response);
        }
        takesCalls &= response.isStatusFromServer();
        lastHeardNanos = System.nanoTime();
        return wasRefused ? null : response;
    }

    private boolean isDeadlineExpired() {
        return deadline != null && deadline.isExpired();
    }

    /** Waits for a frame, and sends one keep-alive ping if the server is silent for too long. */
    private Frame nextFrame() throws IOException {
        long keepAliveNanos = settings.keepAliveTime().toNanos();
        silenceNanosMax =
                keepAliveNanos > 0
                        ? Math.max(keepAliveNanos, KEEP_ALIVE_NANOS_MIN)
                        : Long.MAX_VALUE;
        try {
            return frames.read();
        } catch (SocketTimeoutException e) {
            if (isDeadlineExpired()) {
                throw e;
            }
            frames.add(Frames.PING, /* flags= */ 0, /* stream= */ 0, new byte[Long.BYTES]);
            frames.flush();
            silenceNanosMax = settings.keepAliveTimeout().toNanos();
            return frames.read();
        }
    }

    /** Fails the call with the status that grpc-java reports for this kind of exception. */
    private void failCall(Exception cause, Response response) {
        if (Thread.currentThread().isInterrupted()) {
            response.fail(Status.CANCELLED, "interrupted");
        } else if (isDeadlineExpired()) {
            response.fail(Status.DEADLINE_EXCEEDED, "deadline exceeded");
        } else if (cause instanceof SocketTimeoutException) {
            response.fail(Status.UNAVAILABLE, "Keepalive failed. The connection is likely gone");
        } else if (cause instanceof ProtocolException || cause instanceof RuntimeException) {
            response.fail(Status.INTERNAL, "http2 exception");
        } else if (goAwayStatus != null) {
            response.fail(goAwayStatus, String.valueOf(goAwayStatus.getDescription()));
        } else if (cause instanceof EOFException) {
            response.fail(Status.UNAVAILABLE, "Network closed for unknown reason");
        } else {
            response.fail(Status.UNAVAILABLE, "io exception");
        }
    }

    private void handle(Frame frame, Response response) throws IOException {
        ByteBuffer payload = frame.payload();
        boolean isForCurrentCall = frame.stream() == streamId;
        switch (frame.type()) {
            case Frames.DATA -> {
                carriedBytes += payload.capacity();
                if (isForCurrentCall) {
                    response.onData(payload, frame.has(Frames.END_STREAM));
                }
            }
            case Frames.HEADERS, Frames.CONTINUATION -> handleHeaders(frame, response);
            case Frames.RST_STREAM -> {
                if (isForCurrentCall) {
                    handleReset(payload.getInt(), response);
                }
            }
            case Frames.GOAWAY -> {
                takesCalls = false;
                // The frame begins with the ID of the last stream that the server may have
                // processed.
                wasRefused = (payload.getInt() & Integer.MAX_VALUE) < streamId;
                String text = "Connection closed after GOAWAY. " + errorText(payload.getInt());
                String debug = new String(Frames.readRemaining(payload), UTF_8);
                goAwayStatus =
                        Status.UNAVAILABLE.withDescription(
                                debug.isEmpty() ? text : text + ", debug data: " + debug);
            }
            case Frames.SETTINGS, Frames.PING -> {
                if (!frame.has(Frames.ACK)) {
                    acknowledge(frame);
                }
            }
            default -> {
                // Windows and priorities do not matter once the request is sent.
            }
        }
    }

    private void acknowledge(Frame frame) {
        if (frame.type() == Frames.PING) {
            frames.add(
                    Frames.PING,
                    Frames.ACK,
                    /* stream= */ 0,
                    Frames.readRemaining(frame.payload()));
        } else {
            applySettings(frame.payload());
        }
        try {
            frames.flush();
        } catch (IOException _) {
            // Do not fail the call: its response may have arrived before the server closed the
            // connection.
            takesCalls = false;
        }
    }

    private void handleHeaders(Frame frame, Response response) throws ProtocolException {
        if (frame.type() == Frames.HEADERS) {
            headerBlockEndsStream = frame.has(Frames.END_STREAM);
        }
        headerBlock.writeBytes(Frames.readRemaining(frame.payload()));
        if (frame.stream() != streamId || headerBlock.size() > Frames.PAYLOAD_MAX) {
            throw new ProtocolException("headers of another stream, or too many");
        }
        if (frame.has(Frames.END_HEADERS)) {
            response.onHeaders(codec.decode(headerBlock.toByteArray()), headerBlockEndsStream);
            headerBlock.reset();
        }
    }

    private void handleReset(int code, Response response) {
        wasRefused = code == REFUSED_STREAM;
        Status status =
                switch (Http2Error.valueOf(code)) {
                    case CANCEL -> Status.CANCELLED;
                    case ENHANCE_YOUR_CALM -> Status.RESOURCE_EXHAUSTED;
                    case INADEQUATE_SECURITY -> Status.PERMISSION_DENIED;
                    case null, default -> Status.INTERNAL;
                };
        response.fail(status, "RST_STREAM closed stream. " + errorText(code));
    }

    private static String errorText(int code) {
        return "HTTP/2 error code: " + Http2Error.valueOf(code);
    }

    @Override
    public void close() {
        transport.close();
    }
}
