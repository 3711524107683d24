package dev.plinth.server.clients.http;

import dev.plinth.server.http2.ConnectionActivity;
import dev.plinth.server.threads.EventLoopThrottle;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.net.SocketAddress;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Sends the response to an HTTP request: either with a single {@link #respond}, or as a stream with
 * {@link #begin}, any number of {@link #chunk}s, and {@link #finish}. Any thread.
 */
public interface HttpResponder {
    String TEXT = "text/plain; charset=utf-8";

    /** The address of the client; null if it is not known. */
    @Nullable SocketAddress client();

    /** The record of the request's connection. */
    ConnectionActivity activity();

    /** Sends a complete response. An empty {@code contentType} leaves out that header. */
    void respond(HttpResponseStatus status, String contentType, byte[] body);

    /** Starts a chunked response. */
    void begin(HttpResponseStatus status, String contentType);

    /**
     * Announces the size of the next JSON document of a stream, so that its parts can be sent as
     * one chunk or frame.
     *
     * @param endsWithLineBreak whether the last of its bytes is a line break
     */
    default void announceDocument(long documentBytes, boolean endsWithLineBreak) {}

    /**
     * Sends a document, or a part of one.
     *
     * @param endsDocument whether the next part belongs to another document
     */
    void chunk(byte[] bytes, boolean endsDocument);

    /** Closes the connection, because a response has started but cannot be completed. */
    void abort();

    /** Ends a response that {@link #begin} has started. */
    void finish();

    /** False if the connection already has enough unsent data. */
    boolean isWritable();

    /**
     * Lowers the limit for this response's unsent data, so that {@link #isWritable} turns false
     * sooner. HTTP/2 streams override this. The default does nothing, which suits a connection
     * whose own limit already counts that data.
     */
    default void keepQueueShort() {}

    /**
     * Resumes reading the request. Call this when its {@link Exchange} accepts more of the body
     * again.
     */
    void resumeReading();

    /**
     * Returns a counter of the received bytes of all requests on the connection; null if the
     * connection has only one request at a time.
     */
    default @Nullable LongSupplier connectionBytes() {
        return null;
    }

    /**
     * Runs an action on the connection's event loop, as a step of the throttle. It runs even if the
     * connection has closed. The default is for a response without an event loop.
     */
    default void runInTurn(EventLoopThrottle throttle, Runnable action) {
        action.run();
    }

    /** Adds a header to the response. Call this before the response begins. */
    void header(String name, String value);
}
