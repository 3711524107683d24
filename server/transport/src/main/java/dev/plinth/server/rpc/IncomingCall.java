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
 * array. If a message has reserved memory, most of its bytes are copied only once too. All other
 * bytes first wait in {@link RequestByteQueue}, and are copied twice.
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
    private final MethodTable.Entry methodEntry;
    private Listener listener = Listener.NONE;

    // The unread bytes: first those that were buffered, then the frame that has just arrived.
    private @Nullable RequestByteQueue buffered;
    private ByteBuf frame = Unpooled.EMPTY_BUFFER;

    /** How many more messages the handler has asked for. */
    private long requestedMessages;

    /** Whether the client has ended its stream, and the listener has not been told yet. */
    private boolean isHalfClosePending;

    private boolean isReading;

    /** The length of the message whose prefix has been read; otherwise -1. */
    private int messageLength = -1;

    private boolean isCompressed;

    /**
     * Whether the current message has reserved memory, waits for it, or is read without a
     * reservation. The listener decides.
     */
    private MemoryState memoryState = MemoryState.UNRESERVED;

    /**
     * How many bytes of the current message have been reported to the flow control and the
     * listener.
     */
    private int reportedBytes;

    // The array for the current message, the message's offset in it, and how many bytes are filled.
    private byte @Nullable [] messageArray;
    private int messageOffset;
    private int filledBytes;

    IncomingCall(
            MethodTable.Entry methodEntry,
            Headers headers,
            Object client,
            ServerStream stream,
            boolean isGzip) {
        super(methodEntry.descriptor(), headers, client);
        this.methodEntry = methodEntry;
        this.stream = stream;
        this.isGzip = isGzip;
        this.meter = methodEntry.meter().onCallStarted(headers);
    }

    abstract boolean isOpen();

    /**
     * Ends the call with an error that does not come from its handler. Any thread may call this.
     */
    abstract void abort(Status status);

    /** Starts the handler. */
    final void start() {
        try {
            listener = methodEntry.handler().start(this);
        } catch (RuntimeException | Error fault) {
            abortForFault(fault);
        }
        if (isOpen()) {
            // From now on, the memory budget charges the call for its stream, so the connection's
            // limit need not count the stream.
            stream.markChargedToCall(/* unchargedBytes= */ 0);
        }
        if (method().getType() != MethodType.UNARY) {
            onReady();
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
            runLater(() -> {
                requestedMessages += messages;
                read();
            });
            return;
        }
        requestedMessages += messages;
        if (!isReading && unreadBytes() > 0) {
            // Read later, because the caller may be within another event of this call.
            runLater(this::read);
        }
    }

    @Override
    public final void setMemoryState(MemoryState newState) {
        runLater(() -> {
            if (isOpen() && messageLength >= 0) {
                memoryState = newState;
                if (newState == MemoryState.UNRESERVED) {
                    moveArrayBackToBuffer();
                }
                // Widens the stream's window for the rest of the message.
                stream.widenReceiveWindow(messageLength - filledBytes - unreadBytes());
                read();
            }
        });
    }

    /**
     * Frees the array of an incomplete message, and moves the bytes that have arrived back to
     * {@link #buffered}. They stay in order, because no later bytes can be waiting there.
     */
    private void moveArrayBackToBuffer() {
        if (messageArray != null) {
            addToBuffer(Unpooled.wrappedBuffer(messageArray, messageOffset, filledBytes));
            messageArray = null;
            filledBytes = 0;
        }
    }

    @Override
    public final void onData(ByteBuf bytes, boolean isLast) {
        isHalfClosePending = isLast;
        frame = bytes;
        try {
            read();
            addToBuffer(frame);
        } finally {
            frame = Unpooled.EMPTY_BUFFER;
        }
    }

    private void addToBuffer(ByteBuf bytes) {
        if (bytes.isReadable()) {
            if (buffered == null) {
                buffered = new RequestByteQueue();
            }
            buffered.add(bytes, stream.channel().alloc());
            countSpareRoom();
        }
    }

    /**
     * Counts the unused room in the buffers of {@link #buffered} toward the connection's memory. On
     * a stream of requests, one unread byte can keep alive a buffer that held many earlier
     * messages.
     */
    private void countSpareRoom() {
        if (buffered != null && !method().getType().clientSendsOneMessage()) {
            // The argument is the memory that the call's charge does not cover.
            stream.markChargedToCall(buffered.spareBytes());
        }
    }

    private int unreadBytes() {
        return (buffered == null ? 0 : buffered.size()) + frame.readableBytes();
    }

    /** Passes on the complete messages, as many as the handler has asked for. */
    private void read() {
        try {
            isReading = true;
            while (requestedMessages > 0 && isOpen() && readMessage()) {
                requestedMessages--;
            }
            isReading = false;
            if (!isOpen()) {
                discardUnread();
            } else if (isHalfClosePending && unreadBytes() == 0 && messageLength < 0) {
                isHalfClosePending = false;
                listener.onHalfClose();
            } else if (isHalfClosePending
                    && requestedMessages > 0
                    && memoryState != MemoryState.AWAITED) {
                // The client has ended its stream in the middle of a message.
                abort(Status.INTERNAL.withDescription("unexpected EOF"));
            }
        } catch (RuntimeException | Error fault) {
            abortForFault(fault);
            discardUnread();
        }
        countSpareRoom();
    }

    /** Reads what has arrived of the next message. Returns true if the message was complete. */
    private boolean readMessage() {
        if (messageLength < 0 && !readPrefix()) {
            return false;
        }
        int arrivedBytes = Math.min(messageLength, filledBytes + unreadBytes());
        if (arrivedBytes > reportedBytes) {
            int newBytes = arrivedBytes - reportedBytes;
            reportedBytes = arrivedBytes;
            stream.markConsumed(newBytes);
            listener.onBytesArrived(newBytes);
        }
        boolean mayFillEarly =
                memoryState == MemoryState.RESERVED
                        && !isCompressed
                        && arrivedBytes >= messageLength / EARLY_ARRAY_DIVISOR;
        // The call may have ended meanwhile, because the listener can refuse an announced message.
        if (memoryState == MemoryState.AWAITED
                || !isOpen()
                || (arrivedBytes < messageLength && !mayFillEarly)) {
            return false;
        }
        byte[] message = fill(arrivedBytes);
        if (arrivedBytes < messageLength) {
            return false;
        }
        messageArray = null;
        messageLength = -1;
        filledBytes = 0;
        reportedBytes = 0;
        if (isCompressed) {
            decompressAndDeliver(message);
        } else {
            meter.onRequestReceived(arrivedBytes);
            listener.onMessage(message, messageOffset, arrivedBytes);
        }
        return true;
    }

    /**
     * Moves bytes of the current message into its array, until the array has {@code arrivedBytes}
     * of them. Allocates the array if necessary, and returns it.
     */
    private byte[] fill(int arrivedBytes) {
        byte[] target = messageArray;
        if (target == null) {
            target = isCompressed ? new byte[messageLength] : listener.allocateArray(messageLength);
            messageOffset = isCompressed ? 0 : listener.offsetFor(messageLength);
            messageArray = target;
        }
        if (buffered != null) {
            filledBytes +=
                    buffered.take(target, messageOffset + filledBytes, arrivedBytes - filledBytes);
        }
        if (filledBytes < arrivedBytes) {
            frame.readBytes(target, messageOffset + filledBytes, arrivedBytes - filledBytes);
            filledBytes = arrivedBytes;
        }
        return target;
    }

    private int takeByte() {
        return buffered != null && buffered.size() > 0
                ? buffered.takeByte()
                : frame.readUnsignedByte();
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
        long announcedLength = 0;
        for (int i = 1; i < PREFIX_BYTES; i++) {
            announcedLength = announcedLength << Byte.SIZE | takeByte();
        }
        stream.markConsumed(PREFIX_BYTES);
        if (format > 1) {
            abort(
                    Status.INTERNAL.withDescription(
                            "grpc: received unexpected payload format " + format));
            return false;
        }
        if (announcedLength > methodEntry.messageBytesMax()) {
            abort(tooLarge(announcedLength, methodEntry.messageBytesMax()));
            return false;
        }
        isCompressed = format == 1;
        messageLength = (int) announcedLength;
        int missingBytes = messageLength - unreadBytes();
        meter.onRequestAnnounced();
        // A method with a single request starts only at the end of the stream.
        boolean waitsForClient =
                missingBytes > 0
                        || (!isHalfClosePending && method().getType().clientSendsOneMessage());
        memoryState =
                listener.onLengthAnnounced(
                        messageLength, waitsForClient ? stream.connectionReceivedBytes() : null);
        if (memoryState == MemoryState.AWAITED) {
            // Keeps the stream's window from reopening until setMemoryState is called.
            stream.pauseWindowUpdates();
        } else if (missingBytes > 0) {
            stream.widenReceiveWindow(missingBytes);
        }
        return true;
    }

    /** Decompresses a message and passes it to the listener, or ends the call if that fails. */
    private void decompressAndDeliver(byte[] packed) {
        if (!isGzip) {
            abort(
                    Status.INTERNAL.withDescription(
                            "grpc: compressed flag set with identity or empty encoding"));
            return;
        }
        int bytesMax = methodEntry.messageBytesMax();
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
        byte[] target = listener.allocateArray(bytes.length);
        int at = listener.offsetFor(bytes.length);
        System.arraycopy(bytes, 0, target, at, bytes.length);
        meter.onRequestReceived(bytes.length);
        listener.onMessage(target, at, bytes.length);
    }

    /**
     * Drops what has not been passed on, and lets the client use that part of its windows again.
     */
    private void discardUnread() {
        stream.markConsumed(filledBytes + unreadBytes() - reportedBytes);
        reportedBytes = 0;
        filledBytes = 0;
        messageArray = null;
        frame = Unpooled.EMPTY_BUFFER;
        if (buffered != null) {
            buffered.release();
        }
    }

    @Override
    public final void onReady() {
        try {
            if (!isCancelled()) {
                listener.onReady();
            }
        } catch (RuntimeException | Error fault) {
            abortForFault(fault);
        }
    }

    @Override
    public final void onDraining() {
        try {
            if (isOpen()) {
                listener.onDraining();
            }
        } catch (RuntimeException | Error fault) {
            abortForFault(fault);
        }
    }

    /** Whether a connection that closes gracefully should wait for this call. */
    @Override
    public final boolean delaysDrain(boolean isGraceOver) {
        return switch (String.valueOf(method().getBareMethodName())) {
            case "Watch", "Observe" -> false;
            // These are quick, unless they wait for another client.
            case "Lock", "Campaign" -> !isGraceOver;
            // A stream of requests may never end.
            default -> method().getType().clientSendsOneMessage();
        };
    }

    /**
     * Releases the unread bytes, and reports the end to the meter and the listener. Call this once,
     * when the stream has closed.
     */
    final void reportEnd(Status status) {
        discardUnread();
        meter.onCallEnded(status);
        try {
            listener.onEnded();
        } catch (RuntimeException | Error fault) {
            abortForFault(fault);
        }
    }
}
