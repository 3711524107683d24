package dev.plinth.tools.ctl;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.locks.ContenderQueue;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.LeaseSession;
import dev.plinth.tools.client.QueueStore;
import java.util.List;

/** The command {@code elect}: campaigns in an election, or prints who leads. */
record ElectCommand(CtlContext context) {
    private static final long SESSION_TTL_SECONDS = 60;

    Command command() {
        return new Command(
                        "elect <election-name> [proposal]",
                        "Observes and participates in leader election")
                .flags(Flag.bool("listen", "observation mode").withShorthand("l"))
                .does(this::run);
    }

    private void run(ParsedFlags flags) throws ToolFailure {
        List<String> words = flags.arguments();
        if (words.isEmpty() || words.size() > 2) {
            throw ToolFailure.badArguments(
                    "elect takes one election name argument and an optional proposal argument");
        }
        boolean isListening = flags.isOn("listen");
        if (words.size() == 1 && !isListening) {
            throw ToolFailure.badArguments("no proposal argument but -l not set");
        }
        if (words.size() == 2 && isListening) {
            throw ToolFailure.badArguments("proposal given but -l is set");
        }
        ByteString name = KeyFlags.bytes(words.getFirst());
        context.runStreaming(
                flags,
                session -> {
                    if (isListening) {
                        observe(session, name);
                    } else {
                        campaign(session, name, KeyFlags.bytes(words.get(1)));
                    }
                });
    }

    private void campaign(CtlSession session, ByteString name, ByteString proposal)
            throws CallFailure, ToolFailure, InterruptedException {
        try (LeaseSession lease = LeaseSession.begin(session.client(), SESSION_TTL_SECONDS)) {
            ContenderQueue<CallFailure> queue = QueueStore.queue(session.client(), name);
            ContenderQueue.Place place = queue.enter(lease.lease(), proposal).place();
            try (EndSignals.Registration _ =
                    context.signals().onSignal(() -> LockCommand.leave(queue, place))) {
                // Wait to become the leader. The result is null if this candidate has lost its
                // place.
                RangeResponse ownKey = queue.awaitTurn(place);
                if (ownKey != null) {
                    session.printer().range(ownKey);
                    session.console().flush();
                    // Stay the leader until the lease is lost, or a signal ends the process.
                    lease.lost().join();
                }
                throw ToolFailure.error("elect: session expired");
            }
        }
    }

    private void observe(CtlSession session, ByteString name)
            throws CallFailure, ToolFailure, InterruptedException {
        QueueStore store = new QueueStore(session.client(), _ -> "elect: observer lost");
        // There is nothing to release, but with a callback a signal leads to exit code 0.
        try (EndSignals.Registration _ = context.signals().onSignal(() -> {})) {
            store.observe(
                    name,
                    leader -> {
                        session.printer().range(leader);
                        session.console().flush();
                    });
        }
    }
}
