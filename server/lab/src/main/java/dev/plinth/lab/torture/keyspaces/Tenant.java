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
    static final String CHANGES_HOLD_PROMISE = "an acknowledged change of a keyspace holds";

    /**
     * The phrase by which an error message says that the outcome is unknown. It overrides any
     * refusal that the message quotes.
     */
    static final String UNKNOWN_OUTCOME_PHRASE = "may still take effect";

    /** Phrases in the error messages of refusals, which are known to change nothing. */
    private static final List<String> REFUSALS =
            List.of(
                    "a new keyspace needs all members",
                    "nothing was changed",
                    "so no keyspace can be changed",
                    "a learner cannot create",
                    "is leaving the cluster",
                    "are still in the cluster");

    private static final Duration FILE_RETENTION = Duration.ofHours(24);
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
     * @param newContents the expected contents if the change has made another group live
     * @param mustBeActive whether a keyspace of this name must be active, whether or not the change
     *     has happened
     */
    private record UncertainChange(ExpectedContents newContents, boolean mustBeActive) {}

    @FunctionalInterface
    private interface Call {
        Outcome make() throws IOException, InterruptedException;
    }

    private final String prefix;
    private final int firstPort;
    private final List<TortureMember> members;
    private final SnapshotCommands commands;
    private final Path snapshotFile;
    private final TenantActivityLog operatorLog;
    private final RandomGenerator random;
    private final TenantClient client;
    private final Expectations expected = new Expectations();
    private int nameNumber = 1;
    private @Nullable UncertainChange uncertainChange;

    /** Whether the tenant must delete all its keyspaces before it creates the next one. */
    private boolean mustPurge;

    /** What {@link #snapshotFile} contains; null if it is unusable. */
    private @Nullable ExpectedContents snapshotContents;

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
            TenantActivityLog operatorLog,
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
        return prefix + nameNumber;
    }

    /** Takes one step through any member. Returns how long to wait before the next. */
    Duration step() throws InterruptedException {
        KeyspaceApi api = anyMember();
        Step step = STEPS.get(random.nextInt(STEPS.size()));
        try {
            Group live = checkOrPrepareLiveGroup(api);
            if (live != null) {
                performStep(step, api, live);
            }
        } catch (IOException | EtcdException e) {
            operatorLog.note("%s at %s: %s".formatted(name(), api.member(), e.getMessage()));
        }
        boolean idles = step == Step.IDLE && uncertainChange == null && expected.live() != null;
        return Duration.ofMillis(random.nextInt(idles ? IDLE_MILLIS_MAX : PAUSE_MILLIS_MAX));
    }

    /**
     * Checks the contents of the active keyspace, and returns null. If no keyspace is active, it
     * takes one step towards one instead, and returns the problem.
     */
    @Nullable String tryFinalCheck() throws IOException, InterruptedException {
        KeyspaceApi api = anyMember();
        Group live = checkOrPrepareLiveGroup(api);
        if (live == null) {
            return name() + " does not become active";
        }
        client.visit(api.member(), live, /* writes= */ 1);
        return null;
    }

    /** Deletes all its keyspaces for good. */
    void purgeKeyspaces() throws IOException {
        KeyspaceApi api = anyMember();
        purgeAll(api, api.currentReport().keyspaces());
    }

    private KeyspaceApi anyMember() {
        return new KeyspaceApi(members.get(random.nextInt(members.size())));
    }

    /**
     * Checks the list of keyspaces, and returns the live group. If there is none, or the outcome of
     * the last change is unknown, takes a step towards a new live group and returns null.
     */
    private @Nullable Group checkOrPrepareLiveGroup(KeyspaceApi api)
            throws IOException, InterruptedException {
        List<KeyspaceEntry> listed = api.currentReport().keyspaces();
        if (uncertainChange != null) {
            resolve(uncertainChange, api.member(), listed);
            return null;
        }
        String contradiction = expected.findMismatch(listed);
        if (contradiction != null) {
            operatorLog.reportViolation(
                    CHANGES_HOLD_PROMISE,
                    "the list at %s is %s; %s".formatted(api.member(), listed, contradiction));
            abandonName();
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
     * Makes a keyspace active: it undeletes one whose files were kept, creates one from the
     * snapshot, or creates an empty one.
     */
    private void activateAny(KeyspaceApi api) throws InterruptedException {
        List<Group> kept = expected.kept();
        ExpectedContents snapshot = snapshotContents;
        int port = anyPort();
        if (!kept.isEmpty() && random.nextBoolean()) {
            Group group = kept.get(random.nextInt(kept.size()));
            changeAndExpectLive(
                    "undelete",
                    api,
                    group.contents(),
                    () -> api.undelete(name(), group.entry().id()));
        } else if (snapshot != null && random.nextBoolean()) {
            changeAndExpectLive(
                    "create --from",
                    api,
                    snapshot.copy(),
                    () -> commands.create(api.member(), name(), snapshotFile, port));
        } else {
            changeAndExpectLive(
                    "create", api, new ExpectedContents(), () -> api.create(name(), port));
        }
    }

    private int anyPort() {
        return firstPort + random.nextInt(PORTS);
    }

    private void performStep(Step step, KeyspaceApi api, Group live)
            throws IOException, InterruptedException {
        TortureMember member = api.member();
        ExpectedContents snapshot = snapshotContents;
        switch (step) {
            case VISIT, IDLE -> client.visit(member, live, random.nextInt(WRITES_MAX));
            case UPDATE -> {
                int port = anyPort();
                long quota = KeyspaceApi.QUOTA_BYTES - random.nextInt(1 << 30);
                changeAndExpectLive(
                        "update",
                        api,
                        live.contents(),
                        () -> api.update(name(), live.entry().address(), port, quota));
            }
            case RESTORE -> {
                if (snapshot == null) {
                    saveSnapshot(member, live);
                } else {
                    changeAndExpectLive(
                            "restore",
                            api,
                            snapshot.restoredOver(live.contents()),
                            () -> commands.restore(member, name(), snapshotFile));
                }
            }
            case DELETE, PURGE -> delete(api, live, /* isKept= */ step == Step.DELETE);
        }
        if (step == Step.VISIT && random.nextInt(4) == 0) {
            saveSnapshot(member, live);
        }
    }

    private void saveSnapshot(TortureMember member, Group live) throws IOException {
        // If saving fails, the file is unusable.
        snapshotContents = null;
        snapshotContents = client.saveSnapshot(member, live, snapshotFile);
    }

    /** Makes a change after which a group with these contents must be live. */
    private void changeAndExpectLive(
            String what, KeyspaceApi api, ExpectedContents contents, Call call)
            throws InterruptedException {
        Outcome outcome =
                attemptChange(
                        what,
                        api,
                        new UncertainChange(contents, /* mustBeActive= */ expected.live() != null),
                        call);
        if (outcome != null) {
            expected.recordActivation(
                    new Group(Objects.requireNonNull(outcome.keyspace()), contents));
        }
    }

    private void delete(KeyspaceApi api, Group live, boolean isKept) throws InterruptedException {
        Duration keep = isKept ? FILE_RETENTION : Duration.ZERO;
        Call call = () -> api.delete(name(), live.entry().id(), keep);
        if (attemptChange(
                        "delete",
                        api,
                        new UncertainChange(live.contents(), /* mustBeActive= */ false),
                        call)
                != null) {
            expected.recordDeletion(live, isKept);
            client.checkGone(api.member(), live);
        }
    }

    /**
     * Makes a change, and returns its outcome if it is acknowledged. Otherwise it returns null, and
     * remembers {@code ifUnknown} unless the change was clearly refused.
     */
    private @Nullable Outcome attemptChange(
            String what, KeyspaceApi api, UncertainChange ifUnknown, Call call)
            throws InterruptedException {
        String subject = "%s: %s at %s".formatted(name(), what, api.member());
        operatorLog.note(subject + " begins");
        try {
            Outcome outcome = call.make();
            operatorLog.note(subject + " is done: " + outcome);
            operatorLog.countOutcome(what);
            return outcome;
        } catch (IOException e) {
            String reason = String.valueOf(e.getMessage());
            boolean isRefused = isRefusal(reason);
            String verdict = isRefused ? "refused" : "in doubt";
            operatorLog.note("%s is %s: %s".formatted(subject, verdict, reason));
            operatorLog.countOutcome(verdict);
            uncertainChange = isRefused ? null : ifUnknown;
            return null;
        }
    }

    static boolean isRefusal(String reason) {
        return !reason.contains(UNKNOWN_OUTCOME_PHRASE)
                && REFUSALS.stream().anyMatch(reason::contains);
    }

    /**
     * Checks that a change with an unknown outcome has happened completely or not at all, and then
     * gives up the name. Throws while a creation is still under way, so that a later step looks
     * again.
     */
    private void resolve(UncertainChange change, TortureMember member, List<KeyspaceEntry> listed)
            throws IOException {
        List<KeyspaceEntry> own =
                listed.stream()
                        .filter(each -> each.name().equals(name()) && !each.isDeleted())
                        .toList();
        if (own.stream().anyMatch(each -> each.state() == Keyspace.State.CREATING)) {
            throw new IOException("it is still being created: " + own);
        }
        if (own.size() > 1 || (own.isEmpty() && change.mustBeActive())) {
            operatorLog.reportViolation(
                    CHANGES_HOLD_PROMISE, "%s has %s for %s".formatted(member, own, name()));
        } else if (!own.isEmpty()) {
            KeyspaceEntry entry = own.getFirst();
            Group live = expected.live();
            ExpectedContents contents =
                    live != null && live.entry().id().equals(entry.id())
                            ? live.contents()
                            : change.newContents();
            client.visit(member, new Group(entry, contents), /* writes= */ 0);
        }
        abandonName();
    }

    /** Goes on under a new name. A later step deletes all keyspaces of this tenant. */
    private void abandonName() {
        uncertainChange = null;
        expected.forget();
        nameNumber++;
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
