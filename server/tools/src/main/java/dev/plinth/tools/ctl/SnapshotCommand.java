package dev.plinth.tools.ctl;

import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.SnapshotRequest;
import dev.plinth.api.etcdserverpb.SnapshotResponse;
import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.tools.backup.MissingKeyspaces;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.keyspace.AllStoresSaver;
import dev.plinth.tools.keyspace.Invocation;
import dev.plinth.tools.text.SnapshotFile;
import dev.plinth.tools.text.WorkProgress;
import dev.plinth.walio.io.LinuxDisk;
import io.grpc.Deadline;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.channels.Channels;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * {@code plinth ctl snapshot save}: copies a member's database to a file, followed by its SHA-256
 * checksum.
 */
record SnapshotCommand(CtlContext context) {
    /** The size of every page, and so of every database, is a multiple of this. */
    private static final int PAGE_ALIGNMENT_BYTES = 512;

    private static final int CHECKSUM_BYTES = 32;

    Command command() {
        return new Command("snapshot <subcommand>", "Manages etcd node snapshots")
                .add(
                        new Command(
                                        "save <filename>",
                                        "Stores an etcd node backend snapshot to a given file")
                                .flags(
                                        Flag.bool(
                                                "all-stores",
                                                "save the main store and all keyspaces in one zip file (not a flag of etcdctl)"))
                                .does(this::runSave),
                        movedCommand("status"),
                        movedCommand(
                                "restore",
                                Flag.text("data-dir", "", ""),
                                Flag.text("wal-dir", "", ""),
                                Flag.text("name", "", ""),
                                Flag.text("initial-cluster", "", ""),
                                Flag.text("initial-cluster-token", "", ""),
                                Flag.text("initial-advertise-peer-urls", "", ""),
                                Flag.bool("skip-hash-check", "")));
    }

    /**
     * Creates a hidden command that etcdctl had until 3.5. It accepts the old flags, but fails and
     * names the replacement. In contrast, etcdctl 3.7 prints the help of "snapshot" and succeeds,
     * so that a script believes that it has checked or restored a backup.
     */
    private static Command movedCommand(String name, Flag... flags) {
        return new Command(name, "")
                .hidden()
                .flags(flags)
                .does(_ -> {
                    throw ToolFailure.badArguments(
                            "\"snapshot %s\" works on files: use \"etcdutl snapshot %s\" or \"plinth"
                                            .formatted(name, name)
                                    + " util snapshot "
                                    + name
                                    + "\"");
                });
    }

    private void runSave(ParsedFlags flags) throws ToolFailure {
        String name = flags.onlyArgument("snapshot save expects one argument <filename>");
        context.runStreaming(
                flags,
                session -> {
                    List<String> endpoints = session.client().settings().endpoints();
                    if (endpoints.size() != 1) {
                        throw snapshotFailure(
                                "snapshot must be requested to one selected node, not multiple ["
                                        + String.join(" ", endpoints)
                                        + "]");
                    }
                    // The default timeout of a call is too short for a large database.
                    boolean hasExplicitTimeout = flags.isSet("command-timeout");
                    Deadline deadline = hasExplicitTimeout ? session.deadline() : null;
                    String version;
                    try {
                        if (flags.isOn("all-stores")) {
                            saveAllStores(flags, session, name, deadline);
                            return;
                        }
                        version = saveToFile(session, name, deadline);
                    } catch (CallFailure e) {
                        throw snapshotFailure(e.text());
                    } catch (IOException e) {
                        throw snapshotFailure(String.valueOf(e.getMessage()));
                    }
                    session.console().println("Snapshot saved at " + name);
                    if (!version.isEmpty()) {
                        session.console().println("Server version " + version);
                    }
                    MissingKeyspaces.warn(
                            session.console(),
                            new LinuxDisk(),
                            context.directory().resolve(name),
                            "Add --all-stores to save them too");
                });
    }

    private void saveAllStores(
            ParsedFlags flags, CtlSession session, String name, @Nullable Deadline deadline)
            throws CallFailure, IOException, ToolFailure {
        Invocation invocation =
                new Invocation(
                        flags,
                        session.console(),
                        session.client().settings(),
                        context.environment(),
                        context.directory(),
                        /* keyspaceName= */ "");
        AllStoresSaver.SaveResult saved =
                new AllStoresSaver(invocation).save(name, out -> receive(session, out, deadline));
        session.console().println("Snapshot saved at " + saved.file());
        if (!saved.failedKeyspaces().isEmpty()) {
            throw ToolFailure.error(
                    "the file lacks these keyspaces: "
                            + String.join(", ", saved.failedKeyspaces()));
        }
    }

    /**
     * Returns a failure with the exit code "interrupted", which etcdctl uses when a snapshot fails.
     */
    private static ToolFailure snapshotFailure(String message) {
        return new ToolFailure(ToolFailure.INTERRUPTED, message);
    }

    /**
     * Saves a snapshot in the file {@code name}. Returns the version of the server; empty if the
     * server does not send it.
     */
    private String saveToFile(CtlSession session, String name, @Nullable Deadline deadline)
            throws CallFailure, IOException {
        try (SnapshotFile file = new SnapshotFile(context.directory(), name)) {
            String version = receive(session, Channels.newOutputStream(file.channel()), deadline);
            file.finish();
            return version;
        }
    }

    /**
     * Writes the server's response to the file. Returns the version of the server; empty if the
     * server does not send it.
     */
    private static String receive(
            CtlSession session, OutputStream file, @Nullable Deadline deadline)
            throws CallFailure, IOException {
        AtomicReference<String> version = new AtomicReference<>("");
        AtomicLong bytes = new AtomicLong();
        try (WorkProgress progress = WorkProgress.ofBytes(session.console(), "snapshot")) {
            EtcdClient.ResponseConsumer<SnapshotResponse, IOException> writer =
                    part -> {
                        part.getBlob().writeTo(file);
                        long done = bytes.addAndGet(part.getBlob().size());
                        progress.update(done, done + part.getRemainingBytes());
                        if (!part.getVersion().isEmpty()) {
                            version.set(part.getVersion());
                        }
                    };
            SnapshotRequest request = SnapshotRequest.getDefaultInstance();
            session.client().stream(MaintenanceGrpc.getSnapshotMethod(), request, deadline, writer);
        }
        if (bytes.get() % PAGE_ALIGNMENT_BYTES != CHECKSUM_BYTES) {
            throw new IOException("sha256 checksum not found [bytes: " + bytes + "]");
        }
        return version.get();
    }
}
