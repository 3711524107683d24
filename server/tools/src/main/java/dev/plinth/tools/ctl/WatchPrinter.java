package dev.plinth.tools.ctl;

import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.api.mvccpb.Event;
import dev.plinth.cli.GoText;
import dev.plinth.cli.ToolFailure;
import dev.plinth.text.RawText;
import dev.plinth.tools.client.WatchUpdate;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;

/**
 * Prints the updates of a watch, and runs a program for each event.
 *
 * @param program the program and its arguments; empty to run none
 */
record WatchPrinter(CtlSession session, List<String> program) {
    /** Prints an update. Returns false if it was the last one. */
    boolean print(WatchUpdate update) throws ToolFailure {
        WatchResponse response =
                switch (update) {
                    case WatchUpdate.Ended ended -> {
                        session.console().error("watch was canceled (" + ended.reason() + ")");
                        yield ended.response();
                    }
                    case WatchUpdate.Received received -> {
                        if (received.isProgress()) {
                            session.console()
                                    .println(
                                            "progress notify: "
                                                    + received.response()
                                                            .getHeader()
                                                            .getRevision());
                        }
                        yield received.response();
                    }
                };
        session.printer().watch(response);
        session.console().flush();
        if (!program.isEmpty()) {
            for (Event event : response.getEventsList()) {
                runProgram(response, event);
            }
        }
        return update instanceof WatchUpdate.Received;
    }

    private void runProgram(WatchResponse response, Event event) throws ToolFailure {
        ChildProcess child =
                new ChildProcess(
                        program,
                        Map.of(
                                "ETCD_WATCH_REVISION",
                                Long.toString(response.getHeader().getRevision()),
                                "ETCD_WATCH_EVENT_TYPE",
                                GoText.quote(event.getType().name()),
                                "ETCD_WATCH_KEY",
                                GoText.quote(event.getKv().getKey().toByteArray()),
                                "ETCD_WATCH_VALUE",
                                GoText.quote(event.getKv().getValue().toByteArray())));
        String problem;
        try {
            ChildProcess.ExitStatus exitStatus = child.run(session.console());
            if (exitStatus.isSuccess()) {
                return;
            }
            problem = exitStatus.text();
        } catch (IOException e) {
            problem = String.valueOf(e.getMessage());
        }
        StringJoiner words = new StringJoiner(" ", "[", "]");
        program.forEach(word -> words.add(GoText.quote(RawText.encode(word))));
        session.console().error("command " + words + " error (" + problem + ")");
        throw ToolFailure.silent(ToolFailure.ERROR);
    }
}
