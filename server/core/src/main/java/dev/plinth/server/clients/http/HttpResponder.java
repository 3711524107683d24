package dev.plinth.server.clients.http;

import io.netty.handler.codec.http.HttpResponseStatus;
import java.net.SocketAddress;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** The response to an HTTP request: either a single {@link #respond}, or a stream. Any thread. */
public interface HttpResponder {
    String TEXT = "text/plain; charset=utf-8";

    /** The address of the client; null if it is not known. */
    @Nullable SocketAddress client();

    void respond(HttpResponseStatus status, String contentType, byte[] body);

    /** Starts a chunked response. */
    void begin(HttpResponseStatus status, String contentType);

    /**
     * Tells the size of the next document, so that its parts can be sent as one chunk or frame.
     *
     * @param isLine whether the last of its bytes is a line break
     */
    default void announce(long documentBytes, boolean isLine) {}

    /**
     * Sends a document, or a part of one.
     *
     * @param endsDocument whether the next part belongs to another document
     */
    void chunk(byte[] bytes, boolean endsDocument);

    /** Closes the connection, because a response has started but cannot be completed. */
    void cutOff();

    void finish();

    /** False if the connection already has enough unsent data. */
    boolean isWritable();

    /**
     * Makes {@link #isWritable} false from now on whenever more than a little of this response is
     * unsent. This does nothing if the connection's own limit counts that memory.
     */
    default void keepQueueShort() {}

    /** Call this when the exchange accepts more of the body again. */
    void readOn();

    /** Counts the bytes of all requests on the connection; null if it has one at a time. */
    default @Nullable LongSupplier connectionBytes() {
        return null;
    }

    /** Adds a header to the response. Call this before the response begins. */
    void header(String name, String value);
}
