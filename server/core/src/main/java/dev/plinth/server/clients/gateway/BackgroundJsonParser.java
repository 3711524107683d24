package dev.plinth.server.clients.gateway;

import com.google.protobuf.ByteString;
import dev.plinth.server.clients.json.JsonSyntaxException;
import dev.plinth.server.error.EtcdError;
import io.grpc.Status;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Parses a long JSON request of the gateway on a thread pool. If the event loop parsed such
 * requests itself, a flood of them would queue up in the sockets. The scheduler would not see them
 * there, and all other connections would wait behind them.
 */
final class BackgroundJsonParser {
    /** Converts a document to the protobuf encoding of its request. */
    interface Parser {
        ByteString encode(byte[] document) throws JsonSyntaxException;
    }

    private static final Status FAULT = Status.INTERNAL.withDescription("cannot read the request");

    private final Executor loop;
    private final Consumer<ByteString> onParsed;
    private final Consumer<Status> onFailed;
    private volatile byte @Nullable [] text;

    /** The two callbacks run on the loop. */
    BackgroundJsonParser(
            byte[] text, Executor loop, Consumer<ByteString> onParsed, Consumer<Status> onFailed) {
        this.text = text;
        this.loop = loop;
        this.onParsed = onParsed;
        this.onFailed = onFailed;
    }

    /** Starts the parsing on {@code pool}. Call this on the event loop. */
    void parseOn(Executor pool, Parser parser) {
        try {
            pool.execute(() -> parse(parser));
        } catch (RejectedExecutionException _) {
            onFailed.accept(EtcdError.STOPPED.status());
        }
    }

    /**
     * Drops the text. Call this when the client's call ends. The memory budget then no longer
     * counts the text, so a task that still waits in the pool must not keep it alive.
     */
    void drop() {
        text = null;
    }

    private void parse(Parser parser) {
        byte[] present = text;
        if (present == null) {
            return;
        }
        // This stays the outcome if the parser throws something unexpected.
        Runnable next = () -> onFailed.accept(FAULT);
        try {
            ByteString request = parser.encode(present);
            next = () -> deliver(request);
        } catch (JsonSyntaxException e) {
            next = () -> onFailed.accept(e.status());
        } finally {
            drop();
            onLoop(next);
        }
    }

    private void deliver(ByteString request) {
        try {
            onParsed.accept(request);
        } catch (RuntimeException | Error fault) {
            // No handler of the connection sees this exception. Fail the call, or its client would
            // wait for ever.
            onFailed.accept(FAULT);
            throw fault;
        }
    }

    private void onLoop(Runnable next) {
        try {
            loop.execute(next);
        } catch (RejectedExecutionException _) {
            // The event loop has stopped, and has closed its connections.
        }
    }
}
