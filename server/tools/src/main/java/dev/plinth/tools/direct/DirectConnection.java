package dev.plinth.tools.direct;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.client.engine.EngineSettings;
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
 * A minimal HTTP/2 client connection for {@link DirectCalls}. It carries one call at a time, and
 * only one thread at a time may use it.
 */
final class DirectConnection implements AutoCloseable {
    /** Adds TLS to a connection, if it needs that. */
    @FunctionalInterface
    interface Layer {
        ByteTransport over(ByteTransport tcp) throws IOException;
    }

    private static final short ENABLE_PUSH = 2;
    private static final short MAX_CONCURRENT_STREAMS = 3;
    private static final short INITIAL_WINDOW_SIZE = 4;
    private static final int FIRST_WINDOW = 65_535;
    private static final int REFUSED_STREAM = 7;

    /** gRPC for Java probes no more often than this, whatever the user asks for. */
    private static final long PROBE_NANOS_MIN = TimeUnit.SECONDS.toNanos(10);

    /**
     * How long an idle connection may be reused. Nothing reads from it between calls, so the server
     * may have closed it unnoticed.
     */
    private static final long REUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

    /**
     * A connection that has carried this many bytes gets no further call. This class never updates
     * the flow-control windows, so the limit makes sure that each call fits into what is left of
     * them.
     */
    private static final int REUSE_BYTES = FIRST_WINDOW - Frames.PAYLOAD_MAX;

    private final EngineSettings settings;
    private final HeaderCodec codec = new HeaderCodec();
    private final ByteArrayOutputStream block = new ByteArrayOutputStream();
    private final ByteTransport wire;
    private final Frames frames;
    private @Nullable Deadline deadline;
    private long silenceNanosMax;
    private long lastHeard;
    private long carried;
    private int stream = -1;
    private int streamWindow = FIRST_WINDOW;
    private boolean takesCalls = true;
    private boolean blockIsLast;
    private boolean wasRefused;

    /** Why the server has announced the end of the connection; null if it has not. */
    private @Nullable Status farewell;

    /**
     * Connects, and waits for the server's settings. They prove that it speaks HTTP/2 and has
     * accepted the client's certificate.
     *
     * @param patienceNanos how long the server may be silent
     */
    DirectConnection(
            EngineSettings settings,
            InetSocketAddress address,
            Layer layer,
            long patienceNanos,
            @Nullable Deadline deadline)
            throws IOException {
        this.settings = settings;
        this.silenceNanosMax = patienceNanos;
        this.deadline = deadline;
        TcpTransport tcp = new TcpTransport(this::nanosLeft);
        ByteTransport top = tcp;
        try {
            tcp.connect(address);
            top = layer.over(tcp);
            this.wire = top;
            this.frames = new Frames(top);
            greet();
        } catch (IOException | RuntimeException e) {
            top.close();
            throw e;
        }
    }

    private long nanosLeft() {
        return deadline == null
                ? silenceNanosMax
                : Math.min(silenceNanosMax, deadline.timeRemaining(TimeUnit.NANOSECONDS));
    }

    private void greet() throws IOException {
        ByteBuffer own = ByteBuffer.allocate(2 * (Short.BYTES + Integer.BYTES));
        own.putShort(ENABLE_PUSH).putInt(0);
        own.putShort(INITIAL_WINDOW_SIZE).putInt(Integer.MAX_VALUE);
        frames.add(Frames.SETTINGS, 0, 0, own.array());
        ByteBuffer more = ByteBuffer.allocate(Integer.BYTES);
        frames.add(
                Frames.WINDOW_UPDATE, 0, 0, more.putInt(Integer.MAX_VALUE - FIRST_WINDOW).array());
        frames.flush();
        Frame first = frames.read();
        if (first.type() != Frames.SETTINGS || first.has(Frames.ACK)) {
            throw new ProtocolException("the server does not begin with its settings");
        }
        adopt(first.payload());
        lastHeard = System.nanoTime();
    }

    /** Applies the server's settings, and queues their acknowledgement. */
    private void adopt(ByteBuffer theirs) {
        while (theirs.hasRemaining()) {
            short name = theirs.getShort();
            int value = theirs.getInt();
            if (name == INITIAL_WINDOW_SIZE) {
                streamWindow = value;
            } else if (name == MAX_CONCURRENT_STREAMS && value == 0) {
                takesCalls = false;
            }
        }
        frames.add(Frames.SETTINGS, Frames.ACK, 0, new byte[0]);
    }

    boolean canSend(int bodyBytes) {
        return takesCalls && bodyBytes <= streamWindow;
    }

    /** Whether this connection may be reused for another call. */
    boolean isFresh() {
        return takesCalls && carried < REUSE_BYTES && System.nanoTime() - lastHeard < REUSE_NANOS;
    }

    /**
     * Sends a call and waits for its end.
     *
     * @param head the encoded headers; like the body, it must fit into one frame
     * @return null if the server has declared that it did not look at the call
     */
    @Nullable Response call(byte[] head, byte[] body, @Nullable Deadline limit) {
        Response response = new Response(settings.receiveBytesMax());
        deadline = limit;
        stream += 2;
        carried += body.length;
        frames.add(Frames.HEADERS, Frames.END_HEADERS, stream, head);
        frames.add(Frames.DATA, Frames.END_STREAM, stream, body);
        try {
            frames.flush();
            while (response.status() == null && !wasRefused) {
                handle(next(), response);
            }
        } catch (IOException | RuntimeException e) {
            broke(e, response);
        }
        takesCalls &= response.isOfServer();
        lastHeard = System.nanoTime();
        return wasRefused ? null : response;
    }

    private boolean isOver() {
        return deadline != null && deadline.isExpired();
    }

    /** Waits for a frame, and probes a server that is silent. */
    private Frame next() throws IOException {
        long probeNanos = settings.keepAliveTime().toNanos();
        silenceNanosMax = probeNanos > 0 ? Math.max(probeNanos, PROBE_NANOS_MIN) : Long.MAX_VALUE;
        try {
            return frames.read();
        } catch (SocketTimeoutException e) {
            if (isOver()) {
                throw e;
            }
            frames.add(Frames.PING, 0, 0, new byte[Long.BYTES]);
            frames.flush();
            silenceNanosMax = settings.keepAliveTimeout().toNanos();
            return frames.read();
        }
    }

    /** Fails the call with the status that grpc-java reports for this kind of exception. */
    private void broke(Exception cause, Response response) {
        if (Thread.currentThread().isInterrupted()) {
            response.fail(Status.CANCELLED, "interrupted");
        } else if (isOver()) {
            response.fail(Status.DEADLINE_EXCEEDED, "deadline exceeded");
        } else if (cause instanceof SocketTimeoutException) {
            response.fail(Status.UNAVAILABLE, "Keepalive failed. The connection is likely gone");
        } else if (cause instanceof ProtocolException || cause instanceof RuntimeException) {
            response.fail(Status.INTERNAL, "http2 exception");
        } else if (farewell != null) {
            response.fail(farewell, String.valueOf(farewell.getDescription()));
        } else if (cause instanceof EOFException) {
            response.fail(Status.UNAVAILABLE, "Network closed for unknown reason");
        } else {
            response.fail(Status.UNAVAILABLE, "io exception");
        }
    }

    private void handle(Frame frame, Response response) throws IOException {
        ByteBuffer payload = frame.payload();
        boolean isOurs = frame.stream() == stream;
        switch (frame.type()) {
            case Frames.DATA -> {
                carried += payload.capacity();
                if (isOurs) {
                    response.data(payload, frame.has(Frames.END_STREAM));
                }
            }
            case Frames.HEADERS, Frames.CONTINUATION -> headers(frame, response);
            case Frames.RST_STREAM -> {
                if (isOurs) {
                    reset(payload.getInt(), response);
                }
            }
            case Frames.GOAWAY -> {
                takesCalls = false;
                wasRefused = (payload.getInt() & Integer.MAX_VALUE) < stream;
                String text = "Connection closed after GOAWAY. " + error(payload.getInt());
                String debug = new String(Frames.rest(payload), UTF_8);
                farewell =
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
            frames.add(Frames.PING, Frames.ACK, 0, Frames.rest(frame.payload()));
        } else {
            adopt(frame.payload());
        }
        try {
            frames.flush();
        } catch (IOException _) {
            // The response may have arrived before the server closed the connection.
            takesCalls = false;
        }
    }

    private void headers(Frame frame, Response response) throws ProtocolException {
        if (frame.type() == Frames.HEADERS) {
            blockIsLast = frame.has(Frames.END_STREAM);
        }
        block.writeBytes(Frames.rest(frame.payload()));
        if (frame.stream() != stream || block.size() > Frames.PAYLOAD_MAX) {
            throw new ProtocolException("headers of another stream, or too many");
        }
        if (frame.has(Frames.END_HEADERS)) {
            response.headers(codec.decode(block.toByteArray()), blockIsLast);
            block.reset();
        }
    }

    private void reset(int code, Response response) {
        wasRefused = code == REFUSED_STREAM;
        Status status =
                switch (Http2Error.valueOf(code)) {
                    case CANCEL -> Status.CANCELLED;
                    case ENHANCE_YOUR_CALM -> Status.RESOURCE_EXHAUSTED;
                    case INADEQUATE_SECURITY -> Status.PERMISSION_DENIED;
                    case null, default -> Status.INTERNAL;
                };
        response.fail(status, "RST_STREAM closed stream. " + error(code));
    }

    private static String error(int code) {
        return "HTTP/2 error code: " + Http2Error.valueOf(code);
    }

    @Override
    public void close() {
        wire.close();
    }
}
