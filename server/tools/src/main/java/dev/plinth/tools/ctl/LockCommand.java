package dev.plinth.tools.ctl;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.locks.ContenderQueue;
import dev.plinth.text.RawText;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.LeaseSession;
import dev.plinth.tools.client.QueueStore;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Semaphore;

/**
 * The command {@code lock}: holds a lock while a program runs, or until the user ends the command.
 */
record LockCommand(CtlContext context) {
    /** etcdctl's exit code if a signal has killed the user's program. */
    private static final int SIGNALLED_CODE = 255;

    Command command() {
        return new Command("lock <lockname> [exec-command arg1 arg2 ...]", "Acquires a named lock")
                .flags(Flag.number("ttl", 10, "timeout for session"))
                .does(this::run);
    }

    private void run(ParsedFlags flags) throws ToolFailure {
        List<String> words = flags.arguments();
        if (words.isEmpty()) {
            throw ToolFailure.badArguments(
                    "lock takes a lock name argument and an optional command to execute");
        }
        context.runStreaming(
                flags,
                session -> {
                    try (LeaseSession lease =
                            LeaseSession.begin(session.client(), flags.number("ttl"))) {
                        hold(session, lease, words);
                    }
                });
    }

    private void hold(CtlSession session, LeaseSession lease, List<String> words)
            throws CallFailure, ToolFailure, InterruptedException {
        ContenderQueue<CallFailure> queue =
                QueueStore.queue(session.client(), KeyFlags.bytes(words.getFirst()));
        ContenderQueue.Place place = queue.enter(lease.lease(), ByteString.EMPTY).place();
        // The signal handler releases the lock only after it has acquired this permit. The main
        // thread takes the permit before it runs the program, so the lock is held until the program
        // ends.
        Semaphore releasePermit = new Semaphore(1);
        try (EndSignals.Registration _ =
                context.signals().onSignal(() -> leaveOnSignal(queue, place, releasePermit))) {
            // Wait for the lock. The result is null if this client has lost its place in the queue.
            RangeResponse ownKey = queue.awaitTurn(place);
            if (ownKey == null) {
                throw ToolFailure.error("mutex: session is expired");
            }
            if (words.size() > 1) {
                releasePermit.acquire();
                runProgram(session, ownKey, words.subList(1, words.size()));
                return;
            }
            session.printer().range(ownKey);
            session.console().flush();
            // Hold the lock until the lease is lost, or a signal ends the process.
            lease.lost().join();
            throw ToolFailure.error("session expired");
        } finally {
            leave(queue, place);
        }
    }

    /**
     * Releases the lock and lets the process end. While a program runs, this waits instead: the
     * program still needs the lock, and the process ends after it, with its exit code.
     */
    private static void leaveOnSignal(
            ContenderQueue<CallFailure> queue,
            ContenderQueue.Place place,
            Semaphore releasePermit) {
        try {
            releasePermit.acquire();
            leave(queue, place);
        } catch (InterruptedException _) {
            Thread.currentThread().interrupt();
        }
    }

    /** Gives up a place in the queue of a lock or an election. */
    static void leave(ContenderQueue<CallFailure> queue, ContenderQueue.Place place) {
        try {
            var _ = queue.leave(place);
        } catch (CallFailure _) {
            // The key is deleted anyway when its lease expires.
        }
    }

    private void runProgram(CtlSession session, RangeResponse ownKey, List<String> program)
            throws ToolFailure {
        Map<String, String> variables = new HashMap<>();
        variables.put("ETCD_LOCK_KEY", RawText.decode(ownKey.getKvs(0).getKey().toByteArray()));
        variables.put("ETCD_LOCK_REV", Long.toString(ownKey.getHeader().getRevision()));
        // Inherited variables take precedence.
        variables.keySet().removeAll(context.environment().keySet());
        ChildProcess.ExitStatus exitStatus;
        try {
            exitStatus = new ChildProcess(program, variables).run(session.console());
        } catch (IOException e) {
            throw ToolFailure.of(e);
        }
        if (!exitStatus.isSuccess()) {
            throw new ToolFailure(
                    exitStatus.isSignalled() ? SIGNALLED_CODE : exitStatus.exitCode(),
                    exitStatus.text());
        }
    }
}
