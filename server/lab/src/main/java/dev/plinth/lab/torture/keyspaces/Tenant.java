package dev.plinth.lab.torture.keyspaces;

import dev.plinth.client.EtcdException;
import dev.plinth.keyspaces.admin.KeyspaceEntry;
import dev.plinth.keyspaces.admin.Outcome;
import dev.plinth.keyspaces.catalog.Keyspace;
import dev.plinth.lab.torture.cluster.KeyspaceApi;
import dev.plinth.lab.torture.cluster.TortureMember;
import dev.plinth.lab.torture.keyspaces.Expectations.Group;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Simulates the owner of a keyspace during a torture round. In random steps, it creates the
 * keyspace, uses it, leaves it idle, changes, restores, deletes and undeletes it, and checks that
 * every acknowledged change holds. Its keyspaces use the same two ports, one after another. Each
 * creation or restore makes a new raft <em>group</em>, and the one that serves is <em>live</em>.
 *
 * <p>A change whose outcome is unknown may take effect at any later time. So the tenant checks what
 * has become of it, deletes all its keyspaces, and goes on under a new name. Not thread-safe.
 */
final class Tenant {
    static final int PORTS = 2;
    static final String CHANGES_HOLD = "an acknowledged change of a keyspace holds";

    /**
     * The phrase by which an error message says that the outcome is unknown. It overrides any
     * refusal that the message quotes.
     */
    static final String UNKNOWN = "may still take effect";

    /** Phrases in the error messages of refusals, which are known to change nothing. */
    private static final List<String> REFUSALS =
            List.of(
                    "a new keyspace needs all members",
                    "nothing was changed",
                    "so no keyspace can be changed",
                    "a learner cannot create",
                    "is leaving the cluster",
                    "are still in the cluster");

    private static final Duration KEEP = Duration.ofHours(24);
    private static final int WRITES_MAX = 12;
    private static final int PAUSE_MILLIS_MAX = 400;
    private static final int IDLE_MILLIS_MAX = 12_000;

    private enum Step {
        /** Check the contents, and write some keys. */
        VISIT,
        /** Visit the keyspace, and then leave it alone for some seconds. */
        IDLE,
        /** Change the port and the quota. */
        UPDATE,
        /** Restore the saved snapshot, or save one if there is none. */
        RESTORE,
        /** Delete the keyspace, and keep its files for an undelete. */
        DELETE,
        /** Delete the keyspace with its files. */
        PURGE
    }

    /**
     * The steps to draw from. A visit, which reads and writes the keyspace, is the most frequent.
     */
    private static final List<Step> STEPS =
            List.of(
                    Step.VISIT,
                    Step.VISIT,
                    Step.VISIT,
                    Step.VISIT,
                    Step.IDLE,
                    Step.UPDATE,
                    Step.RESTORE,
                    Step.DELETE,
                    Step.DELETE,
                    Step.PURGE);

    /**
     * A change whose outcome is unknown.
     *
     * @param fresh the expected contents if the change has made another group live
     * @param keepsServing whether a keyspace of this name must be active, whether or not the change
     *     has happened
     */
    private record Doubt(Contents fresh, boolean keepsServing) {}

    @FunctionalInterface
    private interface Call {
        Outcome make() throws IOException, InterruptedException;
    }

    private final String prefix;
    private final int firstPort;
    private final List<TortureMember> members;
    private final SnapshotCommands commands;
    private final Path snapshotFile;
    private final OperatorLog operatorLog;
    private final RandomGenerator random;
    private final TenantClient client;
    private final Expectations expected = new Expectations();
    private int generation = 1;
    private @Nullable Doubt doubt;

    /** Whether the tenant must delete all its keyspaces before it creates the next one. */
    private boolean mustPurge;

    /** What {@link #snapshotFile} contains; null if it is unusable. */
    private @Nullable Contents saved;

    /**
     * Creates a tenant that has no keyspace yet.
     *
     * @param number the tenant's number, counted from 1
     */
    Tenant(
            int number,
            int firstPort,
            List<TortureMember> members,
            SnapshotCommands commands,
            Path folder,
            OperatorLog operatorLog,
            RandomGenerator random) {
        this.prefix = "tenant" + number + "-";
        this.firstPort = firstPort;
        this.members = members;
        this.commands = commands;
        this.snapshotFile = folder.resolve(prefix + "snapshot.db");
        this.operatorLog = operatorLog;
        this.random = random;
        this.client = new TenantClient(number, operatorLog);
    }

    private String name() {
        return prefix + generation;
    }

    /** Takes one step through any member. Returns how long to wait before the next. */
    Duration step() throws InterruptedException {
        KeyspaceApi api = anyMember();
        Step step = STEPS.get(random.nextInt(STEPS.size()));
        try {
            Group live = prepare(api);
            if (live != null) {
                take(step, api, live);
            }
        } catch (IOException | EtcdException e) {
            operatorLog.note("%s at %s: %s".formatted(name(), api.member(), e.getMessage()));
        }
        boolean idles = step == Step.IDLE && doubt == null && expected.live() != null;
        return Duration.ofMillis(random.nextInt(idles ? IDLE_MILLIS_MAX : PAUSE_MILLIS_MAX));
    }

    /**
     * Takes one step towards an active keyspace, and checks its contents if there is one. Returns
     * null after that check, and otherwise what is still missing.
     */
    @Nullable String finish() throws IOException, InterruptedException {
        KeyspaceApi api = anyMember();
        Group live = prepare(api);
        if (live == null) {
            return name() + " does not become active";
        }
        client.visit(api.member(), live, /* writes= */ 1);
        return null;
    }

    /** Deletes all its keyspaces for good. */
    void leave() throws IOException {
        KeyspaceApi api = anyMember();
        purgeAll(api, api.currentReport().keyspaces());
    }

    private KeyspaceApi anyMember() {
        return new KeyspaceApi(members.get(random.nextInt(members.size())));
    }

    /**
     * Checks the list of keyspaces, and returns the live group. If there is none, or the last
     * change is in doubt, it takes a step towards a new one and returns null.
     */
    private @Nullable Group prepare(KeyspaceApi api) throws IOException, InterruptedException {
        List<KeyspaceEntry> listed = api.currentReport().keyspaces();
        if (doubt != null) {
            resolve(doubt, api.member(), listed);
            return null;
        }
        String contradiction = expected.contradiction(listed);
        if (contradiction != null) {
            operatorLog.broken(
                    CHANGES_HOLD,
                    "the list at %s is %s; %s".formatted(api.member(), listed, contradiction));
            abandon();
        }
        Group live = expected.live();
        if (mustPurge) {
            purgeAll(api, listed);
        } else if (live == null) {
            activateAny(api);
        }
        return live;
    }

    /**
     * Makes a keyspace active: it undeletes a kept one, creates one from the snapshot, or creates
     * an empty one.
     */
    private void activateAny(KeyspaceApi api) throws InterruptedException {
        List<Group> kept = expected.kept();
        Contents snapshot = saved;
        int port = anyPort();
        if (!kept.isEmpty() && random.nextBoolean()) {
            Group group = kept.get(random.nextInt(kept.size()));
            activate(
                    "undelete",
                    api,
                    group.contents(),
                    () -> api.undelete(name(), group.entry().id()));
        } else if (snapshot != null && random.nextBoolean()) {
            activate(
                    "create --from",
                    api,
                    snapshot.copy(),
                    () -> commands.create(api.member(), name(), snapshotFile, port));
        } else {
            activate("create", api, new Contents(), () -> api.create(name(), port));
        }
    }

    private int anyPort() {
        return firstPort + random.nextInt(PORTS);
    }

    private void take(Step step, KeyspaceApi api, Group live)
            throws IOException, InterruptedException {
        TortureMember member = api.member();
        Contents snapshot = saved;
        switch (step) {
            case VISIT, IDLE -> client.visit(member, live, random.nextInt(WRITES_MAX));
            case UPDATE -> {
                int port = anyPort();
                long quota = KeyspaceApi.QUOTA_BYTES - random.nextInt(1 << 30);
                activate(
                        "update",
                        api,
                        live.contents(),
                        () -> api.update(name(), live.entry().address(), port, quota));
            }
            case RESTORE -> {
                if (snapshot == null) {
                    save(member, live);
                } else {
                    activate(
                            "restore",
                            api,
                            snapshot.replacing(live.contents()),
                            () -> commands.restore(member, name(), snapshotFile));
                }
            }
            case DELETE, PURGE -> delete(api, live, /* isKept= */ step == Step.DELETE);
        }
        if (step == Step.VISIT && random.nextInt(4) == 0) {
            save(member, live);
        }
    }

    private void save(TortureMember member, Group live) throws IOException {
        // If saving fails, the file is unusable.
        saved = null;
        saved = client.save(member, live, snapshotFile);
    }

    /** Makes a change after which a group with these contents must be live. */
    private void activate(String what, KeyspaceApi api, Contents contents, Call call)
            throws InterruptedException {
        Outcome outcome =
                change(
                        what,
                        api,
                        new Doubt(contents, /* keepsServing= */ expected.live() != null),
                        call);
        if (outcome != null) {
            expected.activated(new Group(Objects.requireNonNull(outcome.keyspace()), contents));
        }
    }

    private void delete(KeyspaceApi api, Group live, boolean isKept) throws InterruptedException {
        Duration keep = isKept ? KEEP : Duration.ZERO;
        Call call = () -> api.delete(name(), live.entry().id(), keep);
        if (change("delete", api, new Doubt(live.contents(), /* keepsServing= */ false), call)
                != null) {
            expected.deleted(live, isKept);
            client.checkGone(api.member(), live);
        }
    }

    /**
     * Makes a change, and returns its outcome if it is acknowledged. Otherwise it returns null, and
     * remembers {@code ifUnknown} unless the change was clearly refused.
     */
    private @Nullable Outcome change(String what, KeyspaceApi api, Doubt ifUnknown, Call call)
            throws InterruptedException {
        String subject = "%s: %s at %s".formatted(name(), what, api.member());
        operatorLog.note(subject + " begins");
        try {
            Outcome outcome = call.make();
            operatorLog.note(subject + " is done: " + outcome);
            operatorLog.count(what);
            return outcome;
        } catch (IOException e) {
            String reason = String.valueOf(e.getMessage());
            boolean isRefused = isRefusal(reason);
            String verdict = isRefused ? "refused" : "in doubt";
            operatorLog.note("%s is %s: %s".formatted(subject, verdict, reason));
            operatorLog.count(verdict);
            doubt = isRefused ? null : ifUnknown;
            return null;
        }
    }

    static boolean isRefusal(String reason) {
        return !reason.contains(UNKNOWN) && REFUSALS.stream().anyMatch(reason::contains);
    }

    /**
     * Checks that a change with an unknown outcome has happened completely or not at all, and then
     * gives up the name. Throws while a creation is still under way, so that a later step looks
     * again.
     */
    private void resolve(Doubt open, TortureMember member, List<KeyspaceEntry> listed)
            throws IOException {
        List<KeyspaceEntry> own =
                listed.stream()
                        .filter(each -> each.name().equals(name()) && !each.isDeleted())
                        .toList();
        if (own.stream().anyMatch(each -> each.state() == Keyspace.State.CREATING)) {
            throw new IOException("it is still being created: " + own);
        }
        if (own.size() > 1 || (own.isEmpty() && open.keepsServing())) {
            operatorLog.broken(CHANGES_HOLD, "%s has %s for %s".formatted(member, own, name()));
        } else if (!own.isEmpty()) {
            KeyspaceEntry entry = own.getFirst();
            Group live = expected.live();
            Contents contents =
                    live != null && live.entry().id().equals(entry.id())
                            ? live.contents()
                            : open.fresh();
            client.visit(member, new Group(entry, contents), /* writes= */ 0);
        }
        abandon();
    }

    /** Goes on under a new name. A later step deletes all keyspaces of this tenant. */
    private void abandon() {
        doubt = null;
        expected.forget();
        generation++;
        mustPurge = true;
    }

    private void purgeAll(KeyspaceApi api, List<KeyspaceEntry> listed) throws IOException {
        for (KeyspaceEntry entry : listed) {
            if (entry.name().startsWith(prefix)) {
                operatorLog.note("%s: deleting %s for good".formatted(entry.name(), entry.id()));
                var _ = api.delete(entry.name(), entry.id(), Duration.ZERO);
            }
        }
        mustPurge = false;
    }
}
