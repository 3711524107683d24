package dev.plinth.tools.ctl;

import dev.plinth.walio.io.BlockedOutput;
import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.util.List;

/**
 * Handles the signals that end this process, such as Ctrl-C. With either method, the process ends
 * without the JVM's own exit, because that is slow: even {@link Runtime#halt} waits for up to 300
 * ms while a thread is in a system call, and the thread of a connection always is.
 */
final class ProcessSignals implements EndSignals {
    @Override
    public Registration onEnd(Runnable release) {
        Thread hook =
                new Thread(
                        () -> {
                            release.run();
                            // Call _exit(0) of the C library. Otherwise, the exit code would be 128
                            // plus the signal's number.
                            BlockedOutput.exit(0);
                        },
                        "end");
        Runtime.getRuntime().addShutdownHook(hook);
        // The first call of the C library takes about as long as the JVM would wait. So make a call
        // without effect now, in the background: exists() only polls the output streams.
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
     * Restores the default action of the signals. The JDK does not change a signal that the process
     * has inherited as ignored.
     */
    @Override
    public void endAtOnce() {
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
            Constructor<?> named = signal.getConstructor(String.class);
            Method handle = signal.getMethod("handle", signal, handler);
            Object byDefault = handler.getField("SIG_DFL").get(null);
            for (String name : List.of("TERM", "INT", "HUP")) {
                var _ = handle.invoke(null, named.newInstance(name), byDefault);
            }
        } catch (ReflectiveOperationException _) {
            // The JVM's handlers end the process too, only later.
        }
    }
}
