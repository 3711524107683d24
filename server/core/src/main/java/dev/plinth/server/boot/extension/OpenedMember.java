package dev.plinth.server.boot.extension;

import dev.plinth.mvcc.KeyValueStore;
import dev.plinth.server.boot.engine.MemberContext;
import dev.plinth.server.boot.engine.MemberCore;
import dev.plinth.server.boot.engine.OpenedStorage;
import dev.plinth.server.lifecycle.RunningParts;
import dev.plinth.server.replication.consensus.ApplyLoop;
import dev.plinth.server.replication.consensus.Consensus;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.apply.BackendQuota;
import dev.plinth.server.state.apply.ExtensionChange;
import dev.plinth.server.state.cluster.Membership;
import dev.plinth.server.state.origin.Origin;
import dev.plinth.server.state.storage.BackendSlot;
import dev.plinth.server.state.storage.PageDamage;
import dev.plinth.server.state.storage.WalEntryLog;
import dev.plinth.walio.WriteAheadLog;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A member's open files, and the loops that work on them. It has no sockets and no threads, so the
 * simulator in the tests can create one too.
 *
 * @param context the member's configuration, data directory, disk, clock, metrics and log
 * @param backend the database; a leader's snapshot may replace it
 * @param pageDamage learns of each damaged page of the database
 * @param wal null if the log has no files
 * @param applier executes an entry. An extension may wrap it, with {@link Consensus#applyWith}
 * @param changeRegistry lets an extension register the code that applies its own kind of log entry
 * @param origin says which log the member has
 * @param parts collects what must stop with the member, and stops it in the reverse order
 */
public record OpenedMember(
        MemberContext context,
        BackendSlot backend,
        PageDamage pageDamage,
        @Nullable WriteAheadLog wal,
        KeyValueStore store,
        AlarmStore alarms,
        BackendQuota quota,
        Membership membership,
        Consensus consensus,
        ApplyLoop.EntryApplier applier,
        Consumer<ExtensionChange> changeRegistry,
        Supplier<Origin> origin,
        RunningParts parts) {

    public static OpenedMember of(
            MemberContext context, OpenedStorage engine, MemberCore core, RunningParts parts) {
        return new OpenedMember(
                context,
                engine.backend(),
                engine.backendOpener().damage(),
                engine.openedLog().log() instanceof WalEntryLog log ? log.wal() : null,
                engine.store(),
                engine.alarms(),
                core.quota(),
                engine.membership(),
                core.consensus(),
                core.entryApplier(),
                core.applier()::extendWith,
                core.origin()::current,
                parts);
    }
}
