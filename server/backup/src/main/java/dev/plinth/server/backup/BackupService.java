package dev.plinth.server.backup;

import com.google.gson.JsonParseException;
import com.google.protobuf.StringValue;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.clients.call.UnaryCall;
import dev.plinth.server.clients.context.ServiceContext;
import io.grpc.Status;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Serves the calls of {@code plinth ctl backup} that show the status and ask for a backup now. No
 * call waits for the target: the client polls the status instead.
 */
final class BackupService {
    private final ServiceContext context;

    private final @Nullable Backup backup;

    /**
     * @param backup null if the member has none
     */
    BackupService(ServiceContext context, @Nullable Backup backup) {
        this.context = context;

        this.backup = backup;
    }

    void attach(RunningMember member) {
        member.serve(InsightCalls.BACKUP_STATUS, (_, call) -> respond(call, /* awaitedIndex= */ 0));
        member.serve(
                InsightCalls.BACKUP_NOW,
                (request, call) ->
                        context.threads().background().execute(() -> backUpNow(request, call)));
    }

    /**
     * Asks for a backup now if this member leads, and responds with the status. It blocks until an
     * entry has passed through the log.
     */
    private void backUpNow(StringValue request, UnaryCall call) {
        try {
            boolean isFull = InsightCalls.decode(request, BackupReport.Request.class).full();
            respond(
                    call,
                    backup != null && backup.status().isInCharge()
                            ? backup.requestBackupNow(isFull)
                            : 0);
        } catch (JsonParseException _) {
            call.fail(
                    Status.INVALID_ARGUMENT.withDescription(
                            "expected a document such as {\"full\": true}"));
        } catch (IOException e) {
            call.fail(Status.UNAVAILABLE.withDescription(e.getMessage()));
        } catch (RuntimeException | Error fault) {
            // No one else would end the call.
            call.failWith(fault);
        }
    }

    /**
     * Responds with the status. {@code awaitedIndex} is the log index that the client should wait
     * for the backup to reach; 0 for none.
     */
    private void respond(UnaryCall call, long awaitedIndex) {
        InsightCalls.respond(
                call, new BackupReport(backup == null ? null : backup.status(), awaitedIndex));
    }
}
