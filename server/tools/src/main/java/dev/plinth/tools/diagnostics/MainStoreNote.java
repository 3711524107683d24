package dev.plinth.tools.diagnostics;

import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.StatusRequest;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.cli.Console;
import dev.plinth.server.clients.call.OtherStores;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.EtcdClient;
import io.grpc.Deadline;
import java.io.File;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;

/**
 * Tells the user that a command has covered only the main store, and has left out the keyspaces,
 * which are the cluster's other stores. The note goes to the error stream, and only if there are
 * keyspaces. Thread-safe.
 */
public final class MainStoreNote {
    /** The advice for commands that report health, sizes and alarms. */
    public static final String ADVICE_KEYSPACE_STATUS = "plinth ctl keyspace status shows them.";

    /** The advice for commands that also work at a keyspace's address. */
    public static final String ADVICE_ENDPOINTS =
            "For one of them, give its address in --endpoints.";

    /** The advice for commands that have the flag {@code --keyspace}. */
    public static final String ADVICE_KEYSPACE_FLAG = "For one of them, add --keyspace NAME.";

    /**
     * The time limit for asking a member. It is short, because the command has done its work by
     * then, and should not wait for a member that has gone.
     */
    private static final long STATUS_TIMEOUT_SECONDS = 2;

    private final AtomicLong keyspaceCount = new AtomicLong();

    /** Learns the number of keyspaces from a member's status, and returns that status. */
    public StatusResponse recordKeyspaceCount(StatusResponse status) {
        keyspaceCount.accumulateAndGet(OtherStores.countIn(status), Math::max);
        return status;
    }

    /**
     * Asks a member for its status, to learn the number of keyspaces. Returns the status, which is
     * empty if the call fails.
     */
    public StatusResponse fetchStatus(EtcdClient client) {
        return fetchStatus(client, Deadline.after(STATUS_TIMEOUT_SECONDS, TimeUnit.SECONDS));
    }

    /**
     * Like {@link #fetchStatus(EtcdClient)}, but with the command's own deadline. This is for a
     * command whose result depends on the status.
     */
    public StatusResponse fetchStatus(EtcdClient client, Deadline deadline) {
        try {
            return recordKeyspaceCount(
                    client.call(
                            MaintenanceGrpc.getStatusMethod(),
                            StatusRequest.getDefaultInstance(),
                            deadline));
        } catch (CallFailure _) {
            return StatusResponse.getDefaultInstance();
        }
    }

    /** Asks a member, and prints the note if its cluster has keyspaces. */
    public static void printForCluster(EtcdClient client, Console console, String advice) {
        MainStoreNote note = new MainStoreNote();
        var _ = note.fetchStatus(client);
        note.printIfNeeded(console, advice);
    }

    /**
     * Prints the note if a stopped member's data directory has replicas of keyspaces.
     *
     * @param flag the command's flag that takes a data directory, for the advice
     */
    public static void printForDataDirectory(Path dataDir, Console console, String flag) {
        Path folder = dataDir.resolve("keyspaces");
        File[] replicas = folder.toFile().listFiles(each -> new File(each, "member").isDirectory());
        if (replicas != null) {
            MainStoreNote note = new MainStoreNote();
            // A replica's folder is named after its keyspace, followed by a dot and a hexadecimal
            // ID.
            note.keyspaceCount.set(
                    Stream.of(replicas)
                            .filter(each -> each.getName().matches("[^.]+\\.[0-9a-f]+"))
                            .count());
            note.printIfNeeded(
                    console, "For one of them, give its folder in " + folder + " as " + flag + ".");
        }
    }

    /**
     * Prints the note, if any keyspaces have been counted.
     *
     * @param advice a sentence that says how to do the same for the keyspaces
     */
    public void printIfNeeded(Console console, String advice) {
        long count = keyspaceCount.get();
        if (count > 0) {
            console.flush();
            console.error(
                    "Note: this covers only the main store, and leaves out "
                            + count
                            + (count == 1 ? " keyspace. " : " keyspaces. ")
                            + advice);
        }
    }
}
