package dev.plinth.server.boot;

import dev.plinth.server.boot.process.Lifecycle;
import dev.plinth.server.config.ConfigException;
import dev.plinth.server.config.ConfigRules;
import dev.plinth.server.config.FlagException;
import dev.plinth.server.config.FlagParser;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogSink;
import dev.plinth.walio.io.Clock;
import dev.plinth.walio.io.SystemClock;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/**
 * A member inside another program. It has the same parts as a standalone server, but ignores
 * environment variables and signals, and writes its log to the given sink.
 *
 * <p>A standalone server ends its process when its member cannot continue. An embedded member tells
 * the program instead, with an {@link EndReason}. Any thread.
 */
public final class EmbeddedMember implements AutoCloseable {
    /** Why a member has ended by itself. */
    public enum EndReason {
        /** Continuing could lose acknowledged writes. The program must still close the member. */
        FAILED,
        /** It could not serve clients, for example because of a port in use. It is closed. */
        NOT_SERVING,
        /** It was removed from its cluster. It is closed, and its data directory is useless. */
        REMOVED
    }

    private final RunningParts parts;
    private final Lifecycle lifecycle;

    /** Completes when the member has closed itself. */
    private final CompletableFuture<Void> closedItself = new CompletableFuture<>();

    private volatile boolean isClosing;

    private EmbeddedMember(RunningParts parts, Lifecycle lifecycle) {
        this.parts = parts;
        this.lifecycle = lifecycle;
    }

    /**
     * Starts a member. Clients are served soon after this returns.
     *
     * @param flags the server's command-line flags
     * @param sink receives the log; flags about logging have no effect
     * @param onFailure called on one of the member's threads if the member cannot continue, for any
     *     of the reasons in {@link EndReason}
     * @throws StartException with the message that an operator would see
     */
    public static EmbeddedMember start(List<String> flags, LogSink sink, Runnable onFailure)
            throws StartException {
        return start(flags, new SystemClock(), sink, _ -> onFailure.run());
    }

    /**
     * Starts a member like the method above, and tells {@code onEnd} why the member has ended.
     *
     * @param onEnd called at most once, on one of the member's threads, and not after {@link
     *     #close} unless the member fails while it closes
     * @throws StartException with the message that an operator would see
     */
    public static EmbeddedMember start(List<String> flags, LogSink sink, Consumer<EndReason> onEnd)
            throws StartException {
        return start(flags, new SystemClock(), sink, onEnd);
    }

    /** Starts a member like the method above, with the caller's clock. */
    static EmbeddedMember start(
            List<String> flags, Clock clock, LogSink sink, Consumer<EndReason> onEnd)
            throws StartException {
        ServerConfig config;
        try {
            config =
                    ConfigRules.buildConfig(
                            new FlagParser(FlagTable.standard()).parse(flags).values());
        } catch (FlagException | ConfigException e) {
            throw new StartException(String.valueOf(e.getMessage()), e);
        }
        return start(config, clock, sink, onEnd);
    }

    static EmbeddedMember start(
            ServerConfig config, Clock clock, LogSink sink, Consumer<EndReason> onEnd)
            throws StartException {
        Log log = new Log(sink, "");
        Extensions extensions;
        try {
            extensions = Extensions.load(config, /* environment= */ null, clock, log);
        } catch (ConfigException e) {
            throw new StartException(String.valueOf(e.getMessage()), e);
        }
        AtomicBoolean hasEnded = new AtomicBoolean();
        Runnable fail =
                () -> {
                    if (hasEnded.compareAndSet(false, true)) {
                        onEnd.accept(EndReason.FAILED);
                    }
                };
        // An embedded member does not notify systemd, because the process belongs to the program.
        Lifecycle lifecycle = new Lifecycle(log, fail, /* onServing= */ _ -> {});
        StartContext context = StartContext.ofEmbedded(log);
        RunningParts parts = new RunningParts(log);
        try {
            CheckedStart checked = CheckedStart.of(config, extensions, context.disk(), clock, log);
            parts.onClose("files of the flags", checked);
            parts.onClose("member", new Bootstrap(checked, clock, log, lifecycle, context).start());
        } catch (StartException | RuntimeException | Error e) {
            parts.close();
            throw e;
        }
        EmbeddedMember member = new EmbeddedMember(parts, lifecycle);
        // If the member stops by itself, close it on a new thread, because its own threads end
        // while it closes.
        var _ =
                lifecycle
                        .stopped()
                        .thenAcceptAsync(
                                code -> member.closeItself(code, hasEnded, onEnd),
                                task -> Thread.ofPlatform().name("end of member").start(task));
        return member;
    }

    /**
     * Waits until clients are served.
     *
     * @throws StartException if that takes too long or will never happen
     */
    public void awaitServing(Duration timeout) throws StartException, InterruptedException {
        try {
            lifecycle.serving().get(timeout.toNanos(), TimeUnit.NANOSECONDS);
        } catch (ExecutionException e) {
            throw new StartException("clients are not served: " + e.getCause(), e);
        } catch (TimeoutException e) {
            throw new StartException("clients are not served after " + timeout, e);
        }
    }

    /**
     * Closes a member that has stopped by itself, and tells the program. A member that has already
     * failed is left open: nothing more may be written then, so the program decides when to close
     * it.
     *
     * @param exitCode the exit code that a standalone server would have; 0 if the member was
     *     removed
     * @param hasEnded set by whoever calls {@code onEnd}, so that it is called only once
     */
    private void closeItself(int exitCode, AtomicBoolean hasEnded, Consumer<EndReason> onEnd) {
        boolean shouldClose = !isClosing && hasEnded.compareAndSet(false, true);
        try {
            if (shouldClose) {
                parts.close();
            }
        } finally {
            closedItself.complete(null);
        }
        if (shouldClose) {
            onEnd.accept(exitCode == 0 ? EndReason.REMOVED : EndReason.NOT_SERVING);
        }
    }

    /** Shuts the member down cleanly and waits for the end. */
    @Override
    public void close() {
        isClosing = true;
        parts.close();
        if (lifecycle.stopped().isDone()) {
            closedItself.join();
        }
    }
}
