package dev.plinth.keyspaces.admin;

import dev.plinth.api.etcdserverpb.AlarmMember;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.keyspaces.catalog.AccessPolicy;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.keyspaces.catalog.NameRules;
import dev.plinth.keyspaces.local.KeyspaceControl;
import dev.plinth.keyspaces.replica.Replica;
import dev.plinth.server.clients.activity.Origin;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.diagnostics.Amounts;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.replication.maintenance.InternalProposer;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.result.RefusedException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Checks one {@link ChangeRequest} of an operator, and carries it out. The checks are {@link
 * AddressRules}, {@link LockoutRules}, {@link OpeningRules} and {@link TenantRules}. The methods
 * block.
 */
final class ChangeExecutor {
    private final KeyspaceAdmin.Parts parts;
    private final Certificates certificates;
    private final Transfers transfers;
    private final ChangeRequest change;
    private final Origin caller;

    /** The catalog as it was before the change. */
    private final Catalog catalog;

    ChangeExecutor(
            KeyspaceAdmin.Parts parts,
            Certificates certificates,
            Transfers transfers,
            ChangeRequest change,
            Origin caller) {
        this.parts = parts;
        this.certificates = certificates;
        this.transfers = transfers;
        this.change = change;
        this.caller = caller;
        this.catalog = parts.local().catalog();
    }

    /**
     * Checks the change without making it. The result lists this member's clients that would be
     * shut out, so that the caller can combine the lists of all members.
     */
    Outcome check() throws RefusedException, IOException {
        MainAccess impact = examine();
        ChangeRequest.Content content = change.content();
        if (content != null) {
            transfers.requireRoom(content.bytes());
        }
        return Outcome.unchanged(
                MemberIds.text(parts.local().memberId()), impact, /* keyspace= */ null);
    }

    /**
     * Checks the change, makes it, and waits until it is complete.
     *
     * @param snapshot the uploaded file, if the change has one
     */
    Outcome execute(@Nullable Path snapshot)
            throws RefusedException, IOException, InterruptedException {
        MainAccess impact = examine();
        if (!impact.shutOut().isEmpty() && !change.force()) {
            throw RefusedException.withUnknownStatus(impact.refusalText());
        }
        if (!impact.added().equals(Address.NONE)) {
            // To keep admitting the caller, the main store must list the caller's names. Add them
            // before the requested change, so that a crash in between does not lock the caller out.
            // Adding names shuts nobody out.
            Address main = MainAccess.union(catalog.mainAddress(), impact.added());
            await(
                    parts.control()
                            .update(
                                    Catalog.MAIN,
                                    catalog.mainAddress(),
                                    main,
                                    /* quotaBytes= */ 0));
        }
        return apply(impact, snapshot);
    }

    /**
     * Applies all rules to the change, and returns what it would mean for the main store's clients.
     *
     * @throws RefusedException if a rule forbids the change
     */
    private MainAccess examine() throws RefusedException, IOException {
        if (changesMainStore()) {
            if (change.action() != ChangeRequest.Action.UPDATE) {
                throw RefusedException.withUnknownStatus(
                        "main is the cluster's own store; only keyspace update works on it");
            }
            addressRules().checkMain(settings().address(), settings().decisions());
            tenantRules().checkMain(settings().address());
            return lockoutRules()
                    .assessMainStoreChange(
                            openingRules().catalogAfterMainUpdate(settings().address()));
        }
        NameRules.checkName(change.keyspace());
        return switch (change.action()) {
            case CREATE -> examineCreation();
            case UPDATE -> {
                MainAccess impact =
                        examineAddress(
                                liveKeyspace(), liveKeyspace().address(), settings().address());
                openingRules().checkKeyspace(liveKeyspace(), settings().address());
                yield impact;
            }
            case UNDELETE -> {
                Keyspace deleted = deletedKeyspace();
                requireNotOrphan(deleted);
                requireMemory();
                yield examineAddress(deleted, /* before= */ Address.NONE, deleted.address());
            }
            case RESTORE -> {
                examineRestore(liveKeyspace());
                yield MainAccess.UNCHANGED;
            }
            case DELETE, REPAIR, DISARM -> {
                // The lookup throws if there is no such keyspace.
                var _ =
                        change.action() == ChangeRequest.Action.DELETE
                                ? keyspaceToDelete()
                                : liveKeyspace();
                yield MainAccess.UNCHANGED;
            }
        };
    }

    private MainAccess examineCreation() throws RefusedException, IOException {
        if (entriesWithName().stream().anyMatch(entry -> !entry.isDeleted())) {
            throw RefusedException.withUnknownStatus(
                    "keyspace " + change.keyspace() + " exists already");
        }
        requireMemory();
        ChangeRequest.Settings settings = settings();
        requireSnapshotWithinQuota(settings.quotaBytes(), "give it a larger --quota");
        Keyspace planned =
                new Keyspace(
                        change.keyspace(),
                        /* clusterId= */ 0,
                        Keyspace.State.ACTIVE,
                        settings.address(),
                        settings.quotaBytes(),
                        /* founderId= */ parts.local().memberId(),
                        /* assignments= */ Map.of(),
                        /* keepUntilMillis= */ 0);
        return examineAddress(planned, /* before= */ Address.NONE, settings.address());
    }

    private MainAccess examineAddress(Keyspace keyspace, Address before, Address after)
            throws RefusedException, IOException {
        if (after.equals(before) && change.action() == ChangeRequest.Action.UPDATE) {
            return MainAccess.UNCHANGED;
        }
        addressRules().checkKeyspace(keyspace.name(), before, after);
        Keyspace changed =
                new Keyspace(
                        keyspace.name(),
                        keyspace.clusterId(),
                        Keyspace.State.ACTIVE,
                        after,
                        keyspace.quotaBytes(),
                        keyspace.founderId(),
                        keyspace.assignments(),
                        /* keepUntilMillis= */ 0);
        tenantRules().checkKeyspace(changed);
        return lockoutRules().assessKeyspaceChange(changed);
    }

    private void examineRestore(Keyspace live) throws RefusedException {
        requireSnapshotWithinQuota(
                live.quotaBytes(),
                "first run plinth ctl keyspace update " + live.name() + " --quota SIZE");
        Replica replica = parts.local().replica(live.clusterId());
        ChangeRequest.Content content = change.content();
        long revision = replica == null ? 0 : replica.services().state().store().currentRevision();
        if (content != null && content.revision() <= revision) {
            throw RefusedException.withUnknownStatus(
                    "the keyspace has reached revision %s, so its clients would not notice a restore to revision %s; use a larger --bump-revision"
                            .formatted(revision, content.revision()));
        }
    }

    /**
     * Refuses to undelete an orphan: a keyspace whose record came from a restored snapshot of the
     * main store. An orphan has no replicas, so it would never run.
     */
    private void requireNotOrphan(Keyspace deleted) throws RefusedException {
        if (!deleted.isOrphan()) {
            return;
        }
        String name = deleted.name();
        throw RefusedException.withUnknownStatus(
                """
                the main store was restored without the replicas of this keyspace %s, so they cannot run again. \
                Take its content from a backup, a snapshot, or its folder %s on a member that still has that:
                  plinth ctl keyspace %s --from SOURCE\
                """
                        .formatted(
                                name,
                                parts.replicas().get().directory(deleted).toAbsolutePath(),
                                catalog.byName(name) != null
                                        ? "restore " + name
                                        : "create " + name + flagsOf(deleted)));
    }

    /** Returns the flags of {@code keyspace create} that give a new keyspace the same settings. */
    private static String flagsOf(Keyspace keyspace) {
        Address address = keyspace.address();
        StringBuilder flags =
                new StringBuilder(address.port() == 0 ? "" : " --port " + address.port());
        address.serverNames().forEach(name -> flags.append(" --server-name ").append(name));
        // The flag takes a list in CSV. So an unusual name is quoted twice: for CSV, and for the
        // shell.
        address.clientNames()
                .forEach(name ->
                        flags.append(" --client-name ")
                                .append(
                                        name.matches("[-\\w.:@]+")
                                                ? name
                                                : "'\""
                                                        + name.replace("\"", "\"\"")
                                                                .replace("'", "'\\''")
                                                        + "\"'"));
        return flags + " --quota " + keyspace.quotaBytes();
    }

    private void requireMemory() throws RefusedException {
        long live =
                catalog.keyspaces().stream()
                        .filter(each -> each.state() != Keyspace.State.DELETED)
                        .count();
        String refusal = parts.whyMemoryIsInsufficient().apply((int) live + 1);
        if (refusal != null) {
            throw RefusedException.withUnknownStatus(refusal);
        }
    }

    private void requireSnapshotWithinQuota(long quotaBytes, String remedy)
            throws RefusedException {
        ChangeRequest.Content content = change.content();
        if (content != null && quotaBytes > 0 && content.bytes() > quotaBytes) {
            throw RefusedException.withUnknownStatus(
                    "the snapshot has %s, but the keyspace's quota is %s; %s"
                            .formatted(
                                    Amounts.bytes((double) content.bytes()),
                                    Amounts.bytes((double) quotaBytes),
                                    remedy));
        }
    }

    private Outcome apply(MainAccess impact, @Nullable Path snapshot)
            throws RefusedException, InterruptedException {
        KeyspaceControl control = parts.control();
        String name = change.keyspace();
        return switch (change.action()) {
            case CREATE -> {
                Address address = settings().address();
                long quota = settings().quotaBytes();
                yield awaitOutcome(
                        impact,
                        await(control.create(name, address, quota, snapshot)),
                        /* former= */ null);
            }
            case UPDATE -> {
                update(settings());
                yield awaitOutcome(
                        impact,
                        changesMainStore() ? null : afterChange(liveKeyspace()),
                        /* former= */ null);
            }
            case DELETE -> {
                await(control.delete(keyspaceToDelete().clusterId(), change.keepMillis()));
                yield awaitOutcome(impact, /* keyspace= */ null, afterChange(keyspaceToDelete()));
            }
            case UNDELETE -> {
                await(control.undelete(deletedKeyspace().clusterId()));
                yield awaitOutcome(impact, afterChange(deletedKeyspace()), /* former= */ null);
            }
            case RESTORE -> {
                if (snapshot == null) {
                    throw RefusedException.withUnknownStatus("a restore needs a snapshot");
                }
                Keyspace restored = await(control.restore(name, snapshot, change.keepMillis()));
                yield awaitOutcome(impact, restored, afterChange(liveKeyspace()));
            }
            case REPAIR -> {
                await(control.repair(liveKeyspace().clusterId()));
                yield awaitOutcome(impact, afterChange(liveKeyspace()), /* former= */ null);
            }
            case DISARM -> {
                disarm(KeyspaceLookup.replica(parts.local(), name).services().state());
                yield awaitOutcome(impact, afterChange(liveKeyspace()), /* former= */ null);
            }
        };
    }

    /**
     * Changes the address, the quota and the access policy. Restrictions come last, so that no step
     * in between shuts out a client that is to stay.
     */
    private void update(ChangeRequest.Settings wanted)
            throws RefusedException, InterruptedException {
        KeyspaceControl control = parts.control();
        List<AccessPolicy.Decision> decisions = changesMainStore() ? wanted.decisions() : List.of();
        for (AccessPolicy.Decision decision : decisions) {
            if (!decision.restricts()) {
                await(control.changeAccessPolicy(decision));
            }
        }
        await(
                control.update(
                        change.keyspace(), wanted.before(), wanted.address(), wanted.quotaBytes()));
        for (AccessPolicy.Decision decision : decisions) {
            if (decision.restricts()) {
                await(control.changeAccessPolicy(decision));
            }
        }
    }

    /**
     * Ends all alarms of a keyspace, as {@code alarm disarm} does, but without logging in as one of
     * its users.
     */
    private static void disarm(MemberState state) throws RefusedException, InterruptedException {
        InternalProposer proposals = new InternalProposer(state.member());
        await(proposals.readBarrier());
        for (AlarmMember alarm : state.alarms().active()) {
            await(
                    proposals.proposeAsync(
                            InternalRaftRequest.ALARM_FIELD_NUMBER,
                            AlarmRequest.newBuilder()
                                    .setAction(AlarmRequest.AlarmAction.DEACTIVATE)
                                    .setAlarm(alarm.getAlarm())
                                    .setMemberID(alarm.getMemberID())
                                    .build()));
        }
    }

    /**
     * Waits until this member's ports match the catalog, and builds the response.
     *
     * @param former the keyspace that the change has deleted or replaced, if any
     */
    private Outcome awaitOutcome(
            MainAccess impact, @Nullable Keyspace keyspace, @Nullable Keyspace former)
            throws RefusedException, InterruptedException {
        // A script's next command may use the new port.
        await(parts.listeners().whenMatchingCatalog());
        return new Outcome(
                MemberIds.text(parts.local().memberId()),
                impact,
                keyspace == null ? null : KeyspaceEntry.of(keyspace),
                former == null ? null : KeyspaceEntry.of(former),
                former == null
                        ? null
                        : parts.replicas().get().directory(former).toAbsolutePath().toString(),
                /* isStarting= */ change.action() == ChangeRequest.Action.UNDELETE
                        && keyspace != null
                        && keyspace.state() != Keyspace.State.DELETED
                        && !parts.local().serves(keyspace.clusterId()),
                AccessGains.between(catalog, parts.local().catalog()));
    }

    private static <T> T await(CompletionStage<T> stage)
            throws RefusedException, InterruptedException {
        try {
            return stage.toCompletableFuture().get();
        } catch (ExecutionException e) {
            throw RefusedException.of(Objects.requireNonNullElse(e.getCause(), e));
        }
    }

    private boolean changesMainStore() {
        return change.keyspace().equals(Catalog.MAIN);
    }

    private ChangeRequest.Settings settings() throws RefusedException {
        ChangeRequest.Settings settings = change.settings();
        if (settings == null) {
            throw RefusedException.withUnknownStatus(
                    "the change of " + SafeText.of(change.keyspace()) + " has no settings");
        }
        return settings;
    }

    private List<KeyspaceEntry> entriesWithName() {
        return KeyspaceLookup.entries(catalog, change.keyspace());
    }

    /** The keyspace that has the requested name, as it was before the change. */
    private Keyspace liveKeyspace() throws RefusedException {
        return beforeChange(
                KeyspaceLookup.findLive(entriesWithName(), change.keyspace(), change.id()));
    }

    private Keyspace keyspaceToDelete() throws RefusedException {
        return beforeChange(
                KeyspaceLookup.findForDeletion(entriesWithName(), change.keyspace(), change.id()));
    }

    private Keyspace deletedKeyspace() throws RefusedException {
        return beforeChange(
                KeyspaceLookup.findDeleted(entriesWithName(), change.keyspace(), change.id()));
    }

    private Keyspace beforeChange(KeyspaceEntry entry) {
        return Objects.requireNonNull(catalog.byClusterId(MemberIds.parse(entry.id())));
    }

    /** The keyspace as it is now; null if it was deleted without keeping its files. */
    private @Nullable Keyspace afterChange(Keyspace before) {
        Keyspace now = parts.local().catalog().byClusterId(before.clusterId());
        return now == null || now.isExpired() ? null : now;
    }

    private AddressRules addressRules() throws IOException {
        return new AddressRules(
                catalog, memberHosts(), parts.listeners(), certificates.clientPortNames());
    }

    private LockoutRules lockoutRules() {
        return new LockoutRules(
                catalog, memberHosts(), parts.listeners(), caller, change.ownServerNames());
    }

    private OpeningRules openingRules() throws RefusedException {
        return new OpeningRules(catalog, settings().decisions(), parts.local().olderMembers());
    }

    private TenantRules tenantRules() {
        return new TenantRules(
                catalog,
                parts.local().members().list().stream()
                        .flatMap(member -> member.clientUrls().stream())
                        .toList(),
                change.force() ? List.of() : parts.listeners().tenantConnections());
    }

    /**
     * Returns the TLS server names that always lead to the main store. The empty name stands for a
     * connection without one.
     */
    private Set<String> memberHosts() {
        Set<String> hosts = new HashSet<>(Set.of("", "localhost"));
        for (ClusterMember member : parts.local().members().list()) {
            for (String url : member.clientUrls()) {
                try {
                    hosts.add(ListenUrl.parse(url).host().toLowerCase(Locale.ROOT));
                } catch (IllegalArgumentException _) {
                    // No client can use such a URL either.
                }
            }
        }
        return hosts;
    }
}
