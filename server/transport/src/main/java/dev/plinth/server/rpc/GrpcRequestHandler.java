package dev.plinth.server.rpc;

import dev.plinth.server.http2.RequestHandler;
import dev.plinth.server.http2.RequestHead;
import dev.plinth.server.http2.ServerStream;
import dev.plinth.server.http2.StreamListener;
import io.grpc.Status;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.util.AsciiString;
import org.jspecify.annotations.Nullable;

/**
 * Starts a call for each gRPC request of a connection, or refuses it. Runs on the connection's
 * event loop.
 */
public final class GrpcRequestHandler implements RequestHandler {
    private static final AsciiString METHOD = AsciiString.cached(":method");
    private static final AsciiString PATH = AsciiString.cached(":path");
    private static final AsciiString CONTENT_TYPE = AsciiString.cached("content-type");
    private static final AsciiString ENCODING = AsciiString.cached("grpc-encoding");

    private static final AsciiString POST = AsciiString.cached("POST");
    private static final AsciiString GRPC = AsciiString.cached(CallHeaders.CONTENT_TYPE);

    private static final int OK = 200;
    private static final int BAD_REQUEST = 400;
    private static final int METHOD_NOT_ALLOWED = 405;
    private static final int UNSUPPORTED_MEDIA_TYPE = 415;

    /** Headers up to this size are kept in {@link #previousHeaders}. */
    private static final int SHARED_HEADER_BYTES_MAX = 4 << 10;

    private final MethodTable methods;
    private final Object client;
    private final @Nullable RequestHandler nonGrpcRequests;

    /**
     * The headers of the previous call. The next call shares this object if its headers are the
     * same.
     */
    private Headers previousHeaders = Headers.NONE;

    /** Null until the first call with a timeout. */
    private @Nullable Deadlines deadlines;

    /**
     * Creates the handler for a connection.
     *
     * @param client describes the connection's other end; each call returns it from {@link
     *     Call#client}
     * @param nonGrpcRequests takes the requests whose content type is not gRPC's; null to refuse
     *     them
     */
    public GrpcRequestHandler(
            MethodTable methods, Object client, @Nullable RequestHandler nonGrpcRequests) {
        this.methods = methods;
        this.client = client;
        this.nonGrpcRequests = nonGrpcRequests;
    }

    @Override
    public StreamListener open(ServerStream stream, RequestHead head) throws Http2Exception {
        AsciiString type = value(head, CONTENT_TYPE);
        if (!type.equals(GRPC) && !isGrpcVariant(type)) {
            if (nonGrpcRequests != null) {
                return nonGrpcRequests.open(stream, head);
            }
            String text = "invalid gRPC request content-type \"" + type + "\"";
            return refuse(stream, head, UNSUPPORTED_MEDIA_TYPE, Status.INTERNAL, text);
        }
        AsciiString verb = value(head, METHOD);
        if (!verb.equals(POST)) {
            String text = "method \"" + verb + "\" is not POST";
            return refuse(stream, head, METHOD_NOT_ALLOWED, Status.INTERNAL, text);
        }
        AsciiString path = value(head, PATH);
        MethodTable.Entry method = methods.find(path);
        if (method == null) {
            return refuse(
                    stream, head, OK, Status.UNIMPLEMENTED, methods.whyUnknown(path.toString()));
        }

        AsciiString encoding = value(head, ENCODING);
        boolean isGzip = !encoding.isEmpty() && encoding.contentEquals("gzip");
        if (!encoding.isEmpty() && !isGzip && !encoding.contentEquals("identity")) {
            String text =
                    "grpc: Decompressor is not installed for grpc-encoding \"" + encoding + "\"";
            return refuse(stream, head, OK, Status.UNIMPLEMENTED, text);
        }
        long timeoutNanos;
        Headers headers;
        try {
            AsciiString timeout = head.get(CallHeaders.TIMEOUT);
            timeoutNanos = timeout == null ? -1 : CallHeaders.timeoutNanos(timeout);
            headers = copyOrReuseHeaders(head);
        } catch (IllegalArgumentException e) {
            return refuse(
                    stream, head, BAD_REQUEST, Status.INTERNAL, String.valueOf(e.getMessage()));
        }
        GrpcCall call = new GrpcCall(method, headers, client, stream, isGzip);
        if (timeoutNanos >= 0) {
            if (deadlines == null) {
                deadlines = new Deadlines(stream.channel());
            }
            call.expireAfter(timeoutNanos, deadlines);
        }
        call.start();
        return call;
    }

    /**
     * Copies a request's headers, or returns {@link #previousHeaders} if they are the same. It
     * remembers a new copy for the next call, unless it is large.
     */
    private Headers copyOrReuseHeaders(RequestHead head) {
        if (previousHeaders.matches(head)) {
            return previousHeaders;
        }
        Headers headers = Headers.of(head);
        previousHeaders = head.hpackBytes() <= SHARED_HEADER_BYTES_MAX ? headers : Headers.NONE;
        return headers;
    }

    private static AsciiString value(RequestHead head, AsciiString name) {
        AsciiString value = head.get(name);
        return value == null ? AsciiString.EMPTY_STRING : value;
    }

    /**
     * Whether a content type is gRPC's in any mix of upper and lower case, or with a suffix as in
     * {@code application/grpc+proto}.
     */
    private static boolean isGrpcVariant(AsciiString type) {
        int length = GRPC.length();
        return type.regionMatches(/* ignoreCase= */ true, 0, GRPC, 0, length)
                && (type.length() == length
                        || type.charAt(length) == '+'
                        || type.charAt(length) == ';');
    }

    private static StreamListener refuse(
            ServerStream stream, RequestHead head, int httpStatus, Status status, String text) {
        return StreamListener.refusing(
                stream, head, CallHeaders.trailersOnly(httpStatus, status.withDescription(text)));
    }
}
