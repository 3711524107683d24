package dev.plinth.tools.ctl;

import dev.plinth.walio.io.BlockedOutput;
import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.util.List;

/**
 * Handles the signals that end this process, such as Ctrl-C. Both {@link #onSignal} and {@link
 * #exitImmediatelyOnSignal} avoid the JVM's own exit, because it is slow: even {@link Runtime#halt}
 * waits for up to 300 ms if any thread is in a system call, as the thread of a connection always
 * is.
 */
final class ProcessSignals implements EndSignals {
    @Override
    public Registration onSignal(Runnable cleanup) {
        Thread hook =
                new Thread(
                        () -> {
                            cleanup.run();
                            // Call _exit(0) of the C library. Otherwise, the exit code would be 128
                            // plus the signal's number.
                            BlockedOutput.exit(0);
                        },
                        "end");
        Runtime.getRuntime().addShutdownHook(hook);
        // The first call into the C library must link it, which takes about as long as the JVM's
        // slow exit. So link it now, in the background, with a call that only polls the output
        // streams.
        Thread.ofPlatform().daemon().name("link").start(BlockedOutput::exists);
        return () -> {
            try {
                Runtime.getRuntime().removeShutdownHook(hook);
            } catch (IllegalStateException _) {
                // The process is already ending, so the hook runs anyway.
            }
        };
    }

    /**
     * Restores the kernel's default action for SIGTERM, SIGINT and SIGHUP, which ends the process
     * at once. If the process was started with one of them ignored, the JDK leaves it ignored.
     */
    @Override
    public void exitImmediatelyOnSignal() {
        if (ProcessHandle.current().pid() == 1) {
            // The kernel drops a signal to a container's first process unless that process has a
            // handler. So keep the JVM's handlers.
            return;
        }
        // Use reflection, because javac warns of every direct use of sun.misc.Signal, and a call of
        // the C library costs more time to link.
        try {
            Class<?> signal = Class.forName("sun.misc.Signal");
            Class<?> handler = Class.forName("sun.misc.SignalHandler");
            Constructor<?> signalConstructor = signal.getConstructor(String.class);
            Method handle = signal.getMethod("handle", signal, handler);
            Object defaultHandler = handler.getField("SIG_DFL").get(null);
            for (String name : List.of("TERM", "INT", "HUP")) {
                var _ = handle.invoke(null, signalConstructor.newInstance(name), defaultHandler);
            }
        } catch (ReflectiveOperationException _) {
            // The JVM's handlers end the process too, only later.
        }
    }
}
