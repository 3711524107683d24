package dev.plinth.server.rpc;

import dev.plinth.server.http2.ServerStream;
import dev.plinth.server.http2.StreamListener;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.EventLoop;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.util.concurrent.RejectedExecutionException;
import java.util.zip.GZIPInputStream;
import org.jspecify.annotations.Nullable;

/**
 * The half of a {@link GrpcCall} that reads requests. It splits the stream's body into gRPC
 * messages, and passes on as many as the handler has asked for. The flow-control window reopens
 * only for the bytes of those messages, and stays closed while a message waits for memory. The
 * state belongs to the connection's event loop.
 *
 * <pre>
 *  +----------------+------------+---------+
 *  | compressed (1) | length (4) | message |
 *  +----------------+------------+---------+
 * </pre>
 *
 * <p>A message that arrives in one frame is copied once, from the socket's buffer to its final
 * array. So is most of a message whose memory is reserved. All other bytes first wait in {@link
 * KeptBytes}, and are copied twice.
 */
abstract class IncomingCall extends Call implements StreamListener {
    static final int PREFIX_BYTES = 5;
    static final Logger LOG = System.getLogger(GrpcCall.class.getName());

    /**
     * The array for an incomplete message is allocated only after an eighth of the message has
     * arrived. Otherwise, a few bytes and a reset would make the event loop allocate and clear
     * megabytes.
     */
    private static final int EARLY_ARRAY_DIVISOR = 8;

    final ServerStream stream;
    final Meter meter;
    final boolean isGzip;
    private final MethodTable.Entry entry;
    private Listener listener = Listener.NONE;

    // The unread bytes: first those that had to wait (kept), then the frame that has just arrived.
    private @Nullable KeptBytes kept;
    private ByteBuf frame = Unpooled.EMPTY_BUFFER;

    /** How many more messages the handler has asked for. */
    private long wanted;

    /** Whether the client has ended its stream, and the listener has not been told yet. */
    private boolean isEndPending;

    private boolean isReading;

    /** The length of the message whose prefix has been read; otherwise -1. */
    private int length = -1;

    private boolean isCompressed;

    /** Whether the current message has memory, as the listener has reported. */
    private Memory memory = Memory.UNRESERVED;

    /**
     * How many bytes of the current message have been reported to the flow control and the
     * listener.
     */
    private int countedBytes;

    // The array for the current message, the message's offset in it, and how many bytes are filled.
    private byte @Nullable [] array;
    private int offset;
    private int filledBytes;

    IncomingCall(
            MethodTable.Entry entry,
            Headers headers,
            Object client,
            ServerStream stream,
            boolean isGzip) {
        super(entry.descriptor(), headers, client);
        this.entry = entry;
        this.stream = stream;
        this.isGzip = isGzip;
        this.meter = entry.meter().started(headers);
    }

    abstract boolean isOpen();

    /**
     * Ends the call with an error that does not come from its handler. Any thread may call this.
     */
    abstract void abort(Status status);

    /** Starts the handler. */
    final void start() {
        try {
            listener = entry.handler().start(this);
        } catch (RuntimeException | Error fault) {
            abortForFault(fault);
        }
        if (isOpen()) {
            // From now on, the memory budget charges the call for its stream, so the connection's
            // limit need not count the stream.
            stream.chargedExcept(/* bytes= */ 0);
        }
        if (method().getType() != MethodType.UNARY) {
            ready();
        }
    }

    private void abortForFault(Throwable fault) {
        if (fault instanceof RejectedExecutionException) {
            // A store's threads may stop before its connections close.
            abort(Status.UNAVAILABLE.withDescription("etcdserver: server stopped"));
            return;
        }
        LOG.log(Level.ERROR, "request failed: " + method().getFullMethodName(), fault);
        abort(Status.UNKNOWN.withDescription("Application error processing RPC"));
    }

    @Override
    public final EventLoop loop() {
        return stream.channel().eventLoop();
    }

    @Override
    public final void request(int messages) {
        if (!loop().inEventLoop()) {
            later(() -> {
                wanted += messages;
                read();
            });
            return;
        }
        wanted += messages;
        if (!isReading && unreadBytes() > 0) {
            // Read later, because the caller may be within another event of this call.
            later(this::read);
        }
    }

    @Override
    public final void memoryChanged(Memory newMemory) {
        later(() -> {
            if (isOpen() && length >= 0) {
                memory = newMemory;
                if (newMemory == Memory.UNRESERVED) {
                    giveUpArray();
                }
                // Widens the stream's window for the rest of the message.
                stream.expect(length - filledBytes - unreadBytes());
                read();
            }
        });
    }

    /**
     * Frees the array of an incomplete message, and moves the bytes that have arrived back to
     * {@link #kept}. That keeps their order, because no later bytes can be waiting.
     */
    private void giveUpArray() {
        if (array != null) {
            keep(Unpooled.wrappedBuffer(array, offset, filledBytes));
            array = null;
            filledBytes = 0;
        }
    }

    @Override
    public final void data(ByteBuf bytes, boolean isLast) {
        isEndPending = isLast;
        frame = bytes;
        try {
            read();
            keep(frame);
        } finally {
            frame = Unpooled.EMPTY_BUFFER;
        }
    }

    private void keep(ByteBuf bytes) {
        if (bytes.isReadable()) {
            if (kept == null) {
                kept = new KeptBytes();
            }
            kept.add(bytes, stream.channel().alloc());
            countSpareRoom();
        }
    }

    /**
     * Counts the unused room in the buffers of {@link #kept} toward the connection's memory. On a
     * stream of requests, one waiting byte can keep the buffer of many earlier messages.
     */
    private void countSpareRoom() {
        if (kept != null && !method().getType().clientSendsOneMessage()) {
            stream.chargedExcept(kept.spareBytes());
        }
    }

    private int unreadBytes() {
        return (kept == null ? 0 : kept.size()) + frame.readableBytes();
    }

    /** Passes on the messages that are both complete and wanted. */
    private void read() {
        try {
            isReading = true;
            while (wanted > 0 && isOpen() && readMessage()) {
                wanted--;
            }
            isReading = false;
            if (!isOpen()) {
                release();
            } else if (isEndPending && unreadBytes() == 0 && length < 0) {
                isEndPending = false;
                listener.halfClosed();
            } else if (isEndPending && wanted > 0 && memory != Memory.AWAITED) {
                abort(Status.INTERNAL.withDescription("unexpected EOF"));
            }
        } catch (RuntimeException | Error fault) {
            abortForFault(fault);
            release();
        }
        countSpareRoom();
    }

    /** Reads what has arrived of the next message. Returns true if the message was complete. */
    private boolean readMessage() {
        if (length < 0 && !readPrefix()) {
            return false;
        }
        int arrived = Math.min(length, filledBytes + unreadBytes());
        if (arrived > countedBytes) {
            int more = arrived - countedBytes;
            countedBytes = arrived;
            stream.consumed(more);
            listener.arrived(more);
        }
        boolean mayFill =
                memory == Memory.RESERVED
                        && !isCompressed
                        && arrived >= length / EARLY_ARRAY_DIVISOR;
        // The call may have ended meanwhile, because the listener can refuse an announced message.
        if (memory == Memory.AWAITED || !isOpen() || (arrived < length && !mayFill)) {
            return false;
        }
        byte[] message = fill(arrived);
        if (arrived < length) {
            return false;
        }
        array = null;
        length = -1;
        filledBytes = 0;
        countedBytes = 0;
        if (isCompressed) {
            unpack(message);
        } else {
            meter.received(arrived);
            listener.message(message, offset, arrived);
        }
        return true;
    }

    /**
     * Moves bytes of the current message into its array, until the array has {@code arrived} of
     * them. Allocates the array if necessary, and returns it.
     */
    private byte[] fill(int arrived) {
        byte[] target = array;
        if (target == null) {
            target = isCompressed ? new byte[length] : listener.arrayFor(length);
            offset = isCompressed ? 0 : listener.offsetFor(length);
            array = target;
        }
        if (kept != null) {
            filledBytes += kept.take(target, offset + filledBytes, arrived - filledBytes);
        }
        if (filledBytes < arrived) {
            frame.readBytes(target, offset + filledBytes, arrived - filledBytes);
            filledBytes = arrived;
        }
        return target;
    }

    private int takeByte() {
        return kept != null && kept.size() > 0 ? kept.takeByte() : frame.readUnsignedByte();
    }

    /**
     * Reads the prefix of the next message, and announces the message to the listener. Returns
     * false if the prefix is incomplete, or if it is invalid, which ends the call.
     */
    private boolean readPrefix() {
        if (unreadBytes() < PREFIX_BYTES) {
            return false;
        }
        int format = takeByte();
        long announced = 0;
        for (int i = 1; i < PREFIX_BYTES; i++) {
            announced = announced << Byte.SIZE | takeByte();
        }
        stream.consumed(PREFIX_BYTES);
        if (format > 1) {
            abort(
                    Status.INTERNAL.withDescription(
                            "grpc: received unexpected payload format " + format));
            return false;
        }
        if (announced > entry.messageBytesMax()) {
            abort(tooLarge(announced, entry.messageBytesMax()));
            return false;
        }
        isCompressed = format == 1;
        length = (int) announced;
        int missing = length - unreadBytes();
        meter.announced();
        // A method with a single request starts only at the end of the stream.
        boolean needsMore =
                missing > 0 || (!isEndPending && method().getType().clientSendsOneMessage());
        memory = listener.announced(length, needsMore ? stream.connectionBytes() : null);
        if (memory == Memory.AWAITED) {
            // Keeps the stream's window from reopening until memoryChanged.
            stream.holdRequest();
        } else if (missing > 0) {
            stream.expect(missing);
        }
        return true;
    }

    /** Decompresses a message and passes it to the listener, or ends the call if that fails. */
    private void unpack(byte[] packed) {
        if (!isGzip) {
            abort(
                    Status.INTERNAL.withDescription(
                            "grpc: compressed flag set with identity or empty encoding"));
            return;
        }
        int bytesMax = entry.messageBytesMax();
        byte[] bytes;
        try (InputStream in = new GZIPInputStream(new ByteArrayInputStream(packed))) {
            bytes = in.readNBytes(bytesMax);
            if (in.read() >= 0) {
                abort(tooLarge(bytesMax + 1L, bytesMax));
                return;
            }
        } catch (IOException e) {
            String text = "grpc: failed to decompress the received message: " + e.getMessage();
            abort(Status.INTERNAL.withDescription(text));
            return;
        }
        byte[] target = listener.arrayFor(bytes.length);
        int at = listener.offsetFor(bytes.length);
        System.arraycopy(bytes, 0, target, at, bytes.length);
        meter.received(bytes.length);
        listener.message(target, at, bytes.length);
    }

    /**
     * Drops what has not been passed on, and lets the client use that part of its windows again.
     */
    private void release() {
        stream.consumed(filledBytes + unreadBytes() - countedBytes);
        countedBytes = 0;
        filledBytes = 0;
        array = null;
        frame = Unpooled.EMPTY_BUFFER;
        if (kept != null) {
            kept.release();
        }
    }

    @Override
    public final void ready() {
        try {
            if (!isCancelled()) {
                listener.ready();
            }
        } catch (RuntimeException | Error fault) {
            abortForFault(fault);
        }
    }

    @Override
    public final void draining() {
        try {
            if (isOpen()) {
                listener.draining();
            }
        } catch (RuntimeException | Error fault) {
            abortForFault(fault);
        }
    }

    @Override
    public final boolean isAwaited(boolean isLate) {
        return switch (String.valueOf(method().getBareMethodName())) {
            case "Watch", "Observe" -> false;
            // These are quick, unless they wait for another client.
            case "Lock", "Campaign" -> !isLate;
            // A stream of requests may never end.
            default -> method().getType().clientSendsOneMessage();
        };
    }

    /**
     * Releases the unread bytes, and reports the end to the meter and the listener. Call this once,
     * when the stream has closed.
     */
    final void ended(Status status) {
        release();
        meter.ended(status);
        try {
            listener.ended();
        } catch (RuntimeException | Error fault) {
            abortForFault(fault);
        }
    }
}
