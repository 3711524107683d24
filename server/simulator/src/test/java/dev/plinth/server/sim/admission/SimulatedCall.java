package dev.plinth.server.sim.admission;

import dev.plinth.server.rpc.Call;
import dev.plinth.server.rpc.EncodableMessage;
import dev.plinth.server.rpc.Headers;
import dev.plinth.server.sim.Violation;
import dev.plinth.server.sim.admission.ClientPort.Connection;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A call with one request, and its client. It stands for a stream of HTTP/2: a request that waits
 * for memory gets only its first window, and responses wait until the client takes them. All
 * changes that the service can see happen on the member's loop.
 */
final class SimulatedCall extends Call {
    private static final int FRAME_BYTES = 16 << 10;
    private static final int WINDOW_BYTES = 64 << 10;
    private static final int READY_BYTES = 32 << 10;

    private final String name;
    private final Request request;
    private final Connection connection;
    private final ClientPort port;
    private final Consumer<SimulatedCall> onEnd;
    private Conduct conduct;
    private Listener listener = Listener.NONE;

    private MemoryState memory = MemoryState.UNRESERVED;
    private int sentBytes;
    private boolean isSendDue;
    private boolean isPassed;
    private boolean isHalfClosed;

    private boolean decodes;
    private int pairs;
    private long writtenBytes;
    private long takenBytes;
    private long acknowledgedBytes;
    private boolean isUpdateDue;
    private int lastMessageBytes;
    private boolean isTakeDue;
    private boolean hasPaused;

    private @Nullable Status end;
    private boolean isCancelled;
    private boolean isEvicted;
    private boolean isOver;

    SimulatedCall(
            String name,
            Request request,
            Connection connection,
            Conduct conduct,
            Consumer<SimulatedCall> onEnd) {
        super(request.method(), Headers.NONE, connection.client());
        this.name = name;
        this.request = request;
        this.connection = connection;
        this.port = connection.port();
        this.conduct = conduct;
        this.onEnd = onEnd;
        this.decodes = isWatch();
    }

    // --- the client's side ---

    /** Decodes the responses, for {@link #pairs}. Call this before the start. */
    void decodeResponses() {
        decodes = true;
    }

    void start() {
        port.time.tell(() -> this + " begins at member " + port.index + " with " + conduct);
        port.opened(this);
        runLater(this::begin);
    }

    /** Ends a pause. */
    void resume() {
        runLater(() -> {
            conduct = Conduct.PROMPT;
            planSend();
            planTake();
        });
    }

    void cancel() {
        runLater(() -> reset(Status.CANCELLED));
    }

    /** The member's process has ended. */
    void lost() {
        isCancelled = true;
        finish(Status.UNAVAILABLE);
    }

    /** The pairs or events of all responses so far. */
    int pairs() {
        return pairs;
    }

    /** Null until the call is over. */
    @Nullable Status status() {
        return isOver ? end : null;
    }

    int sentBytes() {
        return sentBytes;
    }

    Conduct conduct() {
        return conduct;
    }

    boolean isEvicted() {
        return isEvicted;
    }

    /** Whether the member can do nothing for this call until its client goes on. */
    boolean waitsForClient() {
        if (!isHalfClosed && request.method().getType().clientSendsOneMessage()) {
            return true;
        }
        return writtenBytes > takenBytes ? !isReady() : isWatch();
    }

    /**
     * Whether this is a watch that could take more of the events that it has asked for. A watch of
     * new writes asks for no fixed number.
     */
    boolean waitsForEvents() {
        return isWatch() && isReady() && (pairs < request.pairs() || request.pairs() == 0);
    }

    boolean isWatch() {
        return request.method().getType() == MethodDescriptor.MethodType.BIDI_STREAMING;
    }

    /** The memory for the message that the client has not taken. A watch's is kept twice. */
    long untakenMessageBytes() {
        if (writtenBytes == takenBytes) {
            return 0;
        }
        return isWatch() ? 2L * lastMessageBytes + FRAME_BYTES : lastMessageBytes;
    }

    // --- the request ---

    private void begin() {
        listener = port.handler(method()).start(this);
        if (method().getType() != MethodDescriptor.MethodType.UNARY) {
            listener.onReady();
        }
        if (end == null) {
            int length = request.bytes().length;
            boolean isWhole = length <= FRAME_BYTES && conduct.sentBytesMax() > length;
            memory =
                    listener.onLengthAnnounced(
                            length, isWhole ? null : connection.receivedBytes()::get);
            send(FRAME_BYTES);
        }
    }

    private int sendableBytes() {
        long allowed = memory == MemoryState.AWAITED ? WINDOW_BYTES : Long.MAX_VALUE;
        long most = Math.min(Math.min(allowed, conduct.sentBytesMax()), request.bytes().length);
        return (int) Math.max(0, most - sentBytes);
    }

    private void send(int bytesMax) {
        int bytes = Math.min(bytesMax, sendableBytes());
        if (bytes > 0 && end == null) {
            sentBytes += bytes;
            connection.receivedBytes().addAndGet(bytes);
            listener.onBytesArrived(bytes);
        }
        int length = request.bytes().length;
        if (sentBytes == length && memory != MemoryState.AWAITED && end == null) {
            pass(length);
        } else if (sendableBytes() > 0 && end == null) {
            planSend();
        }
    }

    private void pass(int length) {
        if (!isPassed) {
            isPassed = true;
            byte[] array = listener.allocateArray(length);
            int offset = listener.offsetFor(length);
            System.arraycopy(request.bytes(), 0, array, offset, length);
            listener.onMessage(array, offset, length);
        }
        if (!isHalfClosed && !isWatch() && conduct.sentBytesMax() > length && end == null) {
            isHalfClosed = true;
            listener.onHalfClose();
        }
    }

    private void planSend() {
        if (!isSendDue) {
            isSendDue = true;
            afterStep(() -> {
                isSendDue = false;
                send(conduct.stepBytes());
            });
        }
    }

    private void afterStep(Runnable task) {
        port.time.after(port.random.nextLong(conduct.stepNanos()), () -> runLater(task));
    }

    @Override
    public Executor loop() {
        return port.threads.loop;
    }

    /** Each service asks for the first request at its start, and there is no other. */
    @Override
    public void request(int messages) {}

    @Override
    public void setMemoryState(MemoryState now) {
        runLater(() -> {
            memory = now;
            send(0);
        });
    }

    // --- the responses ---

    /** A long message may wait for the client between its writes. */
    @Override
    public void sendMessage(EncodableMessage message) {
        try {
            if (end == null) {
                lastMessageBytes = message.size();
                write(message);
            }
        } catch (IOException e) {
            Status broken = Status.INTERNAL.withDescription(e.getMessage());
            end = end == null ? broken : end;
            runLater(() -> reset(broken));
        } finally {
            message.release();
        }
    }

    private void write(EncodableMessage message) throws IOException {
        ByteArrayOutputStream kept = new ByteArrayOutputStream(decodes ? message.size() : 0);
        message.writeTo(
                new OutputStream() {
                    @Override
                    public void write(int value) {
                        write(new byte[] {(byte) value}, 0, 1);
                    }

                    @Override
                    public void write(byte[] bytes, int offset, int length) {
                        if (decodes) {
                            kept.write(bytes, offset, length);
                        }
                        writtenBytes += length;
                        planTake();
                    }
                });
        if (decodes) {
            pairs += request.counter().pairsIn(kept.toByteArray());
        }
        if (isWatch()) {
            port.watchStoppedWaiting();
        }
    }

    @Override
    public void close(Status status) {
        if (end == null) {
            end = status;
            planTake();
        }
    }

    private void planTake() {
        if (!isTakeDue && !isOver) {
            isTakeDue = true;
            afterStep(this::take);
        }
    }

    private void take() {
        isTakeDue = false;
        if (isOver) {
            return;
        }
        boolean wasReady = isReady();
        long wanted = Math.min(writtenBytes, conduct.takenBytesMax());
        takenBytes =
                Math.min(wanted, takenBytes + Math.min(conduct.stepBytes(), openWindowBytes()));
        if (takenBytes == writtenBytes && end != null) {
            finish(end);
            listener.onEnded();
            return;
        }
        planWindowUpdate();
        if (takenBytes < wanted && openWindowBytes() > 0) {
            planTake();
        } else if (takenBytes == wanted && takenBytes < writtenBytes) {
            hasPaused = true;
        }
        if (!wasReady && isReady()) {
            listener.onReady();
        }
    }

    private long openWindowBytes() {
        return conduct.windowBytes() - (takenBytes - acknowledgedBytes);
    }

    private void planWindowUpdate() {
        long half = conduct.windowBytes() / 2;
        if (!isUpdateDue && takenBytes - acknowledgedBytes >= half) {
            isUpdateDue = true;
            Runnable update =
                    () -> {
                        isUpdateDue = false;
                        acknowledgedBytes += half;
                        planTake();
                    };
            port.time.after(conduct.halfWindowNanos(), () -> runLater(update));
        }
    }

    @Override
    public boolean isReady() {
        return end == null && writtenBytes - takenBytes < READY_BYTES;
    }

    @Override
    public long sendProgressBytes() {
        return takenBytes;
    }

    // --- the end ---

    @Override
    public void evict(Status status) {
        if (isOver) {
            return;
        }
        if (!hasPaused) {
            throw new Violation("eviction", this + " was ended although its client reads");
        }
        if (!port.hasCallsThatWaitForMemory() && !(isWatch() && port.mayHaveShortageOfEvents())) {
            throw new Violation("eviction", this + " was ended although nobody needs its memory");
        }
        isEvicted = true;
        reset(status);
    }

    private void reset(Status status) {
        if (!isOver) {
            isCancelled = true;
            finish(status);
            listener.onEnded();
        }
    }

    private void finish(Status status) {
        // A call that has an end is never ready, so ask first.
        if (!isEvicted && waitsForEvents()) {
            port.watchStoppedWaiting();
        }
        end = status;
        isOver = true;
        port.closed(this);
        port.time.tell(() ->
                "%s ends with %s after %d bytes%s"
                        .formatted(
                                this,
                                status.getCode(),
                                takenBytes,
                                status.getDescription() == null
                                        ? ""
                                        : ": " + status.getDescription()));
        port.time.after(0, () -> onEnd.accept(this));
    }

    @Override
    public boolean isCancelled() {
        return isCancelled;
    }

    @Override
    public long nanosLeft() {
        return Long.MAX_VALUE;
    }

    @Override
    public String toString() {
        return name + " (" + request.name() + ")";
    }
}
