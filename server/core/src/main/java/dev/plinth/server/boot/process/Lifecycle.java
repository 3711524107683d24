package dev.plinth.server.boot.process;

import dev.plinth.raft.RaftFatalError;
import dev.plinth.server.boot.formation.JoinedCluster;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.lifecycle.WarmUpState;
import dev.plinth.server.observability.Log;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Reports when a member runs and when it serves clients, and takes requests to restart it. It also
 * controls how the process ends: by a signal, because the member stops by itself, or because a
 * failure makes it unsafe to continue.
 *
 * <p>After a signal, the JVM runs the shutdown hook registered here, and the process then ends by
 * that signal, like etcd. If an agent (one of the member's loops) fails, the process halts with
 * code 1 as soon as that is logged, because nothing more may be written.
 */
public final class Lifecycle {
    private static final int FAILURE_EXIT_CODE = 1;

    private final Log log;

    /**
     * Stops an embedded member after a failure; null for a standalone server, whose process halts.
     */
    private final @Nullable Runnable haltEmbedded;

    private final Runnable beforeServing;
    private final WarmUpState warmUpState;
    private final Consumer<SocketLoops> onServing;
    private final CountDownLatch stopRequested = new CountDownLatch(1);
    private final CompletableFuture<Boolean> running = new CompletableFuture<>();
    private final CompletableFuture<Void> serving = new CompletableFuture<>();
    private final CompletableFuture<Integer> stopped = new CompletableFuture<>();

    /**
     * The shutdown hook while the member starts. It does nothing if the process ends without a
     * signal.
     */
    private final Thread startupSignalHook = new Thread(this::exitIfSignalled, "signal at start");

    private volatile Runnable beforeHalt = () -> {};
    private volatile BooleanSupplier onSignal = () -> false;
    private volatile int exitStatus;
    private volatile boolean isRestartRequested;
    private volatile boolean isRestartForRepair;

    /**
     * Creates the lifecycle of a standalone server.
     *
     * @param notifySocket the socket on which systemd waits to hear that clients are served; empty
     *     if there is none
     * @param beforeServing may delay the first clients for a moment
     */
    public Lifecycle(
            Log log, String notifySocket, Runnable beforeServing, WarmUpState warmUpState) {
        this(
                log,
                /* haltEmbedded= */ null,
                beforeServing,
                warmUpState,
                sockets -> SystemdNotifier.notifyReadyInBackground(notifySocket, sockets, log));
    }

    /**
     * Creates the lifecycle of an embedded member, which runs inside another program.
     *
     * @param haltEmbedded stops the member immediately, without any more writes
     * @param onServing runs when clients are served
     */
    public Lifecycle(Log log, Runnable haltEmbedded, Consumer<SocketLoops> onServing) {
        this(log, haltEmbedded, /* beforeServing= */ () -> {}, WarmUpState.warm(), onServing);
    }

    private Lifecycle(
            Log log,
            @Nullable Runnable haltEmbedded,
            Runnable beforeServing,
            WarmUpState warmUpState,
            Consumer<SocketLoops> onServing) {
        this.log = log;
        this.beforeServing = beforeServing;
        this.warmUpState = warmUpState;
        this.haltEmbedded = haltEmbedded;
        this.onServing = onServing;
    }

    /**
     * Whether the process has finished its warm-up. An embedded member has no warm-up, and counts
     * as warm.
     */
    public WarmUpState warmUpState() {
        return warmUpState;
    }

    /** Sets what a standalone server does last if an agent fails. It must not take long. */
    public void setBeforeHalt(Runnable step) {
        beforeHalt = step;
    }

    /**
     * Sets what a standalone server does first after a signal. It must not block. If it returns
     * true, the process ends at once, without closing the member.
     */
    public void setOnSignal(BooleanSupplier step) {
        onSignal = step;
    }

    /**
     * Completes when the member's loops run. Its value says whether the member is the only voter.
     */
    public CompletableFuture<Boolean> running() {
        return running;
    }

    /** Completes when clients are served. Fails if that will never happen. */
    public CompletableFuture<Void> serving() {
        return serving;
    }

    /** Call this when the member could serve clients, before it accepts their connections. */
    public void beforeServing() {
        beforeServing.run();
    }

    /** Call this when clients are served. */
    public void markServing(SocketLoops sockets) {
        serving.complete(null);
        onServing.accept(sockets);
    }

    /**
     * Completes with the exit code when the member has to stop by itself, but not when it has to
     * restart.
     */
    public CompletableFuture<Integer> stopped() {
        return stopped;
    }

    /**
     * Installs the shutdown hook for the start; call this before the member starts. If a signal
     * arrives meanwhile, there is nothing to close yet, but the process must still end by that
     * signal.
     */
    public void installStartupSignalHook() {
        Runtime.getRuntime().addShutdownHook(startupSignalHook);
    }

    private void exitIfSignalled() {
        ShutdownSignal signal = ShutdownSignal.received();
        if (signal != ShutdownSignal.NONE) {
            boolean _ = onSignal.getAsBoolean();
            ProcessExit.bySignal(log, signal);
        }
    }

    /**
     * Waits until the member has to stop by itself or to restart, closes its parts, and returns the
     * exit code. If a signal arrives first, a shutdown hook closes the parts and ends the process.
     */
    public int awaitEnd(RunningParts parts) {
        Thread hook =
                new Thread(
                        () -> {
                            boolean endsAtOnce = onSignal.getAsBoolean();
                            ShutdownSignal signal = ShutdownSignal.received();
                            log.info("received signal; shutting down", "signal", signal.logName());
                            if (!endsAtOnce) {
                                parts.close();
                            }
                            if (ProcessHandle.current().pid() == 1) {
                                // The kernel does not let a signal end PID 1, the first process of
                                // a container.
                                ProcessExit.halt(log, /* code= */ 0, /* lastStep= */ () -> {});
                            }
                            ProcessExit.bySignal(log, signal);
                        },
                        "signal");
        try {
            Runtime.getRuntime().addShutdownHook(hook);
            boolean _ = Runtime.getRuntime().removeShutdownHook(startupSignalHook);
        } catch (IllegalStateException _) {
            // A signal has just arrived, and the hook for the start is ending the process.
        }
        boolean isInterrupted = false;
        while (true) {
            try {
                stopRequested.await();
                break;
            } catch (InterruptedException _) {
                isInterrupted = true;
            }
        }
        if (isInterrupted) {
            Thread.currentThread().interrupt();
        }
        try {
            Runtime.getRuntime().removeShutdownHook(hook);
            parts.close();
        } catch (IllegalStateException _) {
            // A signal arrived at the same time, and its hook closes the member.
            isRestartRequested = false;
        }
        return exitStatus;
    }

    /** Stops the member with an exit code. */
    public void end(int exitCode) {
        end(exitCode, new StartException("the member has stopped by itself"));
    }

    /** Stops the member because it cannot serve clients. */
    public void fail(Throwable cause) {
        end(FAILURE_EXIT_CODE, cause);
    }

    private void end(int exitCode, Throwable reason) {
        exitStatus = exitCode;
        serving.completeExceptionally(reason);
        stopped.complete(exitCode);
        stopRequested.countDown();
    }

    /**
     * Stops the member and restarts it in the same process. An embedded member keeps running
     * instead, because no thread waits in {@link #awaitEnd}. It repairs its files on its next
     * start.
     *
     * @param isRepair whether damaged files are the reason
     */
    public void requestRestart(boolean isRepair) {
        isRestartForRepair = isRepair;
        isRestartRequested = true;
        stopRequested.countDown();
    }

    /** Whether the member has stopped in order to restart. */
    public boolean isRestartRequested() {
        return isRestartRequested;
    }

    /** Whether damaged files are the reason for the restart. */
    public boolean isRestartForRepair() {
        return isRestartForRepair;
    }

    /**
     * Handles the failure of an agent. Durability or ordering may be broken, so the process ends
     * here.
     */
    public void agentFailed(String agent, Throwable cause) {
        if (hasLostEntries(cause)) {
            log.fatal(
                    "this member has lost entries that it had acknowledged",
                    "remedy",
                    JoinedCluster.DATA_LOSS_ADVICE);
            halt();
            return;
        }
        log.error("agent failed", cause, "agent", agent);
        log.fatal(
                "stopping the member, because continuing could lose acknowledged writes",
                "agent",
                agent,
                "error",
                String.valueOf(cause.getMessage()));
        halt();
    }

    /** Ends the process at once, as after a crash. The caller has logged the reason. */
    public void halt() {
        if (haltEmbedded == null) {
            ProcessExit.halt(log, FAILURE_EXIT_CODE, beforeHalt);
        } else {
            haltEmbedded.run();
        }
    }

    /** Whether raft has failed because the leader counts on entries that this member lacks. */
    public static boolean hasLostEntries(Throwable cause) {
        // Raft's message begins like this if the leader's commit index is beyond this member's log.
        return cause instanceof RaftFatalError
                && String.valueOf(cause.getMessage()).startsWith("tocommit(");
    }
}
