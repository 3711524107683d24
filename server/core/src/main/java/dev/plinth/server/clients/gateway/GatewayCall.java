package dev.plinth.server.clients.gateway;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.server.clients.call.LoginRequirement;
import dev.plinth.server.clients.encoding.EncodedResponse;
import dev.plinth.server.clients.http.Exchange;
import dev.plinth.server.clients.http.HttpResponder;
import dev.plinth.server.clients.json.JsonMapping;
import dev.plinth.server.clients.json.JsonResponses;
import dev.plinth.server.clients.json.JsonSplitter;
import dev.plinth.server.clients.json.JsonSyntaxException;
import dev.plinth.server.clients.local.LocalCall;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.rpc.Call;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.PrototypeMarshaller;
import io.grpc.Status;
import io.netty.buffer.ByteBuf;
import java.io.IOException;
import java.util.Objects;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Executes one HTTP request of the JSON gateway as a call to a gRPC service.
 *
 * <p>For a method with a single request, the request is the first JSON document in the body, and an
 * empty body means an empty request. For a method with a stream of requests, each document is a
 * request. A single response is returned as one document. A stream returns one line {@code
 * {"result":…}} per message and, if it fails, {@code {"error":…}} at the end.
 *
 * <p>The state belongs to the connection's event loop. Other threads parse a long single request,
 * and convert a long response to JSON, part by part as the connection accepts it. So a response
 * neither blocks the event loop's other connections nor fills the heap. If a response fails
 * halfway, the connection is closed, because the client could not recognise an error message at
 * that point.
 */
final class GatewayCall implements Exchange {
    private static final String JSON = "application/json";

    /** Responses with a larger encoded size are not converted on the event loop. */
    private static final int SHORT_BYTES_MAX = 16 << 10;

    /** Every store charges the buffer of a web socket's frame above this size. */
    private static final int USUAL_FRAME_BYTES_MAX = 16 << 10;

    private static final byte[] EMPTY_REQUEST = JsonMapping.utf8("{}");

    /** Starts the gRPC call, given the receiver of its responses. */
    private final Function<LocalCall.Caller, LocalCall> starter;

    private final JsonResponses json;
    private final JsonDialect dialect;
    private final HttpResponder responder;
    private final Executor loop;
    private final Executor background;
    private final Executor parsers;
    private final int messageBytesMax;
    private final JsonSplitter splitter;
    private final Message requestPrototype;
    private final boolean isClientStreaming;
    private final boolean isServerStreaming;
    private final ConnectionPacer pacer;
    private final BodyMemory bodyMemory;
    private final BodyMemory.Owner bodyOwner = new BodyOwner();

    /**
     * Whether the call asks the scheduler for its turn (its permission to run) before a long body
     * is read. For that, the gRPC call must start before its request is complete. Only the unary
     * methods of the KV service do that, because other services may refuse a call at its start.
     */
    private final boolean takesEarlyTurn;

    private final ClientPolicy policy;

    /** Null until {@link #startedCall} starts the gRPC call. */
    private @Nullable LocalCall call;

    /**
     * The text of the single request, once it is complete. {@link #EMPTY_REQUEST} replaces it when
     * it is no longer needed, to free its memory.
     */
    private byte @Nullable [] document;

    private @Nullable BackgroundJsonParser longDocument;

    /** The JSON of a short single response. It is sent when the call has ended with success. */
    private byte @Nullable [] shortResponse;

    private boolean headersSent;

    /**
     * Whether the next response of a stream is to be requested as soon as the connection has room.
     */
    private boolean awaitingRoom;

    /**
     * True while a thread writes a response. The next response, and the end of the call, have to
     * wait for it.
     */
    private boolean isWriting;

    /** The end of the call, if it arrived while a response was being written. */
    private @Nullable Status deferredStatus;

    /** Whether the body ended while the request waited for its turn or for memory. */
    private boolean isEndDeferred;

    /** Whether this HTTP request has ended, so that nothing more is read or sent. */
    private boolean isOver;

    GatewayCall(
            Function<LocalCall.Caller, LocalCall> starter,
            MethodDescriptor<Message, Message> method,
            JsonResponses json,
            JsonDialect dialect,
            HttpResponder responder,
            Executor loop,
            Executor background,
            Executor parsers,
            int messageBytesMax,
            ClientPolicy policy,
            BodyMemory bodyMemory) {
        this.bodyMemory = bodyMemory;
        this.policy = policy;
        this.starter = starter;
        this.json = json;
        this.dialect = dialect;
        this.background = background;
        this.parsers = parsers;
        this.pacer = new ConnectionPacer(responder, loop);
        this.responder = responder;
        this.loop = loop;
        this.messageBytesMax = messageBytesMax;
        this.isClientStreaming = !method.getType().clientSendsOneMessage();
        this.isServerStreaming = !method.getType().serverSendsOneMessage();
        this.takesEarlyTurn =
                !isServerStreaming && KVGrpc.SERVICE_NAME.equals(method.getServiceName());
        this.splitter = new JsonSplitter(documentBytesMax(messageBytesMax), this::onDocument);

        this.requestPrototype =
                Objects.requireNonNull(
                        ((PrototypeMarshaller<Message>) method.getRequestMarshaller())
                                .getMessagePrototype());
    }

    /**
     * The maximum size of a JSON document: twice that of its message. Base64 turns three bytes into
     * four; the rest is for names and whitespace.
     */
    static int documentBytesMax(int messageBytesMax) {
        return Math.min(messageBytesMax, Integer.MAX_VALUE / 2) * 2;
    }

    @Override
    public void content(ByteBuf bytes) {
        if (isOver || !wantsMore()) {
            return;
        }
        try {
            if (isClientStreaming) {
                splitter.feed(bytes);
                if (!isOver) {
                    bodyMemory.chargePartialDocument(splitter.pendingBytes(), bodyOwner);
                }
            } else {
                bodyMemory.received(bytes.readableBytes(), responder.connectionBytes(), bodyOwner);
                splitter.feedFirst(bytes);
            }
        } catch (JsonSyntaxException e) {
            fail(e.status());
        } finally {
            if (isOver) {
                splitter.discard();
            }
        }
    }

    @Override
    public void buffered(int bytes) {
        if (!isOver) {
            // A short frame, such as a lease's renewal, is never refused in the main store.
            boolean isCharged = policy.chargesBuffers() || bytes > USUAL_FRAME_BYTES_MAX;
            bodyMemory.chargeFrame(isCharged ? bytes : 0, bodyOwner);
        }
    }

    @Override
    public boolean wantsMore() {
        return isClientStreaming || !splitter.hasCompletedDocument();
    }

    @Override
    public boolean takesStream() {
        return isClientStreaming;
    }

    @Override
    public boolean hasRoom() {
        LocalCall present = call;
        // A stream accepts more of the body if its call asks for a request, has not started, or is
        // over. A single request does unless it waits for its turn or for memory.
        return isClientStreaming
                ? isOver || present == null || present.wantsRequest()
                : !awaitsMemory();
    }

    @Override
    public boolean awaitsMemory() {
        return !isOver && bodyMemory.isWaiting();
    }

    private final class BodyOwner implements BodyMemory.Owner {
        @Override
        public boolean takeEarlyTurnOrWait(int bytes, Runnable next) {
            // A long body needs a login, which the call checks in the same step.
            boolean startsEarly = takesEarlyTurn || bytes > LoginRequirement.ANONYMOUS_BYTES_MAX;
            return !startsEarly || startedCall().takeEarlyTurnOrWait(bytes, next);
        }

        @Override
        public void giveUpTurn() {
            if (call != null) {
                call.giveUpTurn();
            }
        }

        @Override
        public void admitted() {
            if (isEndDeferred) {
                end();
            }
            responder.resumeReading();
        }

        @Override
        public void refused(Status status) {
            fail(status);
            responder.resumeReading();
        }
    }

    /** Receives each complete JSON document of the body from the splitter. */
    private void onDocument(byte[] text) {
        if (isOver) {
            return;
        }
        if (isClientStreaming) {
            send(text);
        } else if (document == null) {
            document = text;
        }
    }

    @Override
    public void end() {
        if (isOver) {
            return;
        }
        isEndDeferred = bodyMemory.isWaiting();
        if (isEndDeferred) {
            return;
        }
        bodyMemory.markComplete();
        try {
            if (document == null) {
                // This passes a document that the splitter still keeps to onDocument.
                splitter.end();
            }
        } catch (JsonSyntaxException e) {
            fail(e.status());
            return;
        }
        if (!isClientStreaming) {
            byte[] text = document == null ? EMPTY_REQUEST : document;
            document = EMPTY_REQUEST;
            if (text.length > JsonSplitter.SMALL_BYTES) {
                longDocument =
                        new BackgroundJsonParser(text, loop, this::sendSingleRequest, this::fail);
                longDocument.parseOn(parsers, this::encode);
                return;
            }
            send(text);
        }
        endRequests();
    }

    private void endRequests() {
        if (!isOver) {
            startedCall().halfClose();
        }
    }

    /** Sends the single request, and ends the requests. */
    private void sendSingleRequest(ByteString request) {
        send(request);
        endRequests();
    }

    private void send(byte[] text) {
        try {
            send(encode(text));
        } catch (JsonSyntaxException e) {
            fail(e.status());
        }
    }

    /** Any thread may call this. */
    private ByteString encode(byte[] text) throws JsonSyntaxException {
        return dialect.encode(
                text, requestPrototype.getDescriptorForType(), documentBytesMax(messageBytesMax));
    }

    private void send(ByteString request) {
        if (request.size() > messageBytesMax) {
            fail(Call.tooLarge(request.size(), messageBytesMax));
        } else if (!isOver) {
            startedCall().sendRequest(request);
        }
    }

    /** Returns the gRPC call, and starts it if that has not happened yet. */
    private LocalCall startedCall() {
        LocalCall present = call;
        if (present == null) {
            present = starter.apply(new ResponseReceiver());
            call = present;
        }
        return present;
    }

    @Override
    public void writable() {
        LocalCall present = call;
        pacer.onWritable();
        if (awaitingRoom && present != null) {
            awaitingRoom = false;
            present.readResponse();
        }
    }

    @Override
    public void aborted() {
        stop();
        cancel();
    }

    private void cancel() {
        LocalCall present = call;
        if (present != null) {
            present.cancel();
        }
    }

    /**
     * Marks the HTTP request as ended, and drops the request's data, because the connection may
     * keep this object for long.
     */
    private void endAndDropRequest() {
        isOver = true;
        splitter.discard();
        bodyMemory.chargePartialDocument(/* bytes= */ 0, bodyOwner);
        bodyMemory.chargeFrame(/* bytes= */ 0, bodyOwner);
        if (document != null) {
            document = EMPTY_REQUEST;
        }
        if (longDocument != null) {
            longDocument.drop();
        }
    }

    private void stop() {
        endAndDropRequest();
        bodyMemory.release();
        pacer.end();
    }

    /**
     * Converts a short response on the event loop. A stream sends it at once, and a single response
     * is kept until the call's end.
     */
    private void handleShortResponse(EncodedResponse message) {
        byte[] document;
        try {
            document = json.toJson(message.toByteArray());
        } catch (IOException e) {
            fail(Status.INTERNAL.withDescription("no JSON form: " + e.getMessage()));
            return;
        }
        if (!isServerStreaming) {
            shortResponse = document;
            return;
        }
        beginResponse(Status.OK);
        responder.chunk(document, /* endsDocument= */ true);
        // Report the progress, so that the memory budget does not evict the client as one that has
        // stopped reading.
        startedCall().addTakenBytes(document.length);
        requestNextResponse();
    }

    private void requestNextResponse() {
        if (responder.isWritable()) {
            startedCall().readResponse();
        } else {
            awaitingRoom = true;
        }
    }

    /**
     * Announces the size of a document, and then writes it in pieces, so that it is sent as one
     * HTTP chunk. Clients such as OpenStack's etcd3gw parse each chunk alone.
     */
    private void writeAsOneChunk(byte[] encoded, Consumer<byte[]> pieces) throws IOException {
        long size = json.size(encoded);
        loop.execute(() -> {
            if (!isOver) {
                beginResponse(Status.OK);
                responder.announceDocument(size, /* endsWithLineBreak= */ isServerStreaming);
            }
        });
        json.write(encoded, pacer, pieces);
    }

    /** Writes a long response, on a thread that may block. */
    private void writeLongResponse(EncodedResponse message) {
        boolean isWhole = false;
        try {
            PieceSender pieces = new PieceSender();
            if (message.isPaced()) {
                // A paced response is read from the store while it is written, so its JSON size is
                // not known in advance.
                json.write(message, pacer, pieces);
            } else {
                writeAsOneChunk(message.toByteArray(), pieces);
            }
            pieces.end();
            isWhole = true;
        } catch (IOException _) {
            // The client has disconnected, or notices the error because the connection is closed.
        } finally {
            message.release();
            boolean succeeded = isWhole;
            loop.execute(() -> afterWrite(succeeded));
        }
    }

    /**
     * Continues on the event loop after {@link #writeLongResponse}.
     *
     * @param isWhole whether the response was written completely
     */
    private void afterWrite(boolean isWhole) {
        isWriting = false;
        Status deferred = deferredStatus;
        if (isOver) {
            return;
        }
        if (!isWhole) {
            endAndDropRequest();
            responder.abort();
            startedCall().cancel();
        } else if (deferred != null) {
            onCallClosed(deferred);
        } else if (isServerStreaming) {
            requestNextResponse();
        }
    }

    /**
     * Sends the parts of a document to the connection. Holds back one part, so that it knows which
     * one is the last.
     */
    private final class PieceSender implements Consumer<byte[]> {
        private byte @Nullable [] heldPiece;

        @Override
        public void accept(byte[] piece) {
            send(/* endsDocument= */ false);
            heldPiece = piece;
        }

        void end() {
            send(/* endsDocument= */ true);
        }

        private void send(boolean endsDocument) {
            byte[] piece = heldPiece;
            if (piece == null) {
                return;
            }
            loop.execute(() -> {
                if (!isOver) {
                    beginResponse(Status.OK);
                    responder.chunk(piece, endsDocument);
                    startedCall().addTakenBytes(piece.length);
                }
            });
        }
    }

    /**
     * Releases the request's memory, and sends the headers of a chunked response unless they were
     * sent already.
     */
    private void beginResponse(Status status) {
        bodyMemory.release();
        if (!headersSent) {
            headersSent = true;
            if (policy.chargesBuffers() && isServerStreaming) {
                // A message is charged only until the next one is requested. A short queue makes
                // sure that few of its bytes are still unsent by then.
                responder.keepQueueShort();
            }
            responder.header("Grpc-Metadata-Content-Type", "application/grpc");
            responder.begin(dialect.httpStatus(status), JSON);
        }
    }

    /** Completes the HTTP response at the end of the gRPC call. */
    private void onCallClosed(Status status) {
        bodyMemory.release();
        if (isOver) {
            return;
        }
        if (bodyMemory.isWaiting() && !status.isOk()) {
            // The call has failed while the body was waiting, so the connection must also read
            // again.
            bodyOwner.refused(status);
            return;
        }
        if (isWriting) {
            deferredStatus = status;
            return;
        }
        byte[] single = shortResponse;
        // For a single response, the headers are sent before the end of the call only if the
        // response is long. No thread is writing it any more, so all of it was sent.
        boolean isSingleSent = headersSent && !isServerStreaming;
        if (!status.isOk() && !isSingleSent) {
            fail(status);
        } else if (isServerStreaming || isSingleSent) {
            endAndDropRequest();
            beginResponse(Status.OK);
            responder.finish();
        } else if (single == null) {
            fail(Status.INTERNAL.withDescription("no response"));
        } else {
            endAndDropRequest();
            responder.header("Grpc-Metadata-Content-Type", "application/grpc");
            responder.respond(HttpStatus.of(Status.Code.OK), JSON, single);
        }
    }

    /** Responds with an error. Also ends the call, which could otherwise go on for ever. */
    private void fail(Status status) {
        if (isOver) {
            return;
        }
        stop();
        if (isWriting) {
            responder.abort();
        } else if (isServerStreaming && call != null) {
            beginResponse(status);
            responder.chunk(dialect.streamError(status), /* endsDocument= */ true);
            responder.finish();
        } else {
            if (status.getCode() == Status.Code.UNAUTHENTICATED) {
                // Some HTTP clients reject such a response without this header.
                responder.header("Www-Authenticate", String.valueOf(status.getDescription()));
            }
            responder.respond(dialect.httpStatus(status), JSON, dialect.error(status));
        }
        cancel();
    }

    private final class ResponseReceiver implements LocalCall.Caller {
        @Override
        public void readyForRequest() {
            responder.resumeReading();
        }

        @Override
        public void evicted(Status status) {
            fail(status);
        }

        @Override
        public void response(EncodedResponse message) {
            if (isOver) {
                message.release();
            } else if (!message.isPaced() && message.size() <= SHORT_BYTES_MAX) {
                handleShortResponse(message);
            } else {
                isWriting = true;
                background.execute(() -> writeLongResponse(message));
            }
        }

        @Override
        public void closed(Status status) {
            GatewayCall.this.onCallClosed(status);
        }
    }
}
