package dev.plinth.keyspaces.catalog;

import com.google.protobuf.ByteString;
import dev.plinth.server.state.apply.ExtensionChange;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.result.RefusedException;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * This member's copy of the catalog. The main store's apply loop changes it, and any thread reads.
 *
 * <p>Each change of the catalog is an entry in the main store's log. A member misses such entries
 * while it runs an earlier release, or if it gets a snapshot from a member that has missed them. So
 * each copy counts the entries that it has applied or refused. This count is its <i>serial</i>, and
 * each entry carries the serial of its proposer. A member that finds a higher serial than its own
 * is <i>behind</i>, until it gets a {@link CatalogChange.Copy}. It cannot apply the missed entries
 * again, because its database already counts them as applied.
 */
public final class CatalogStore implements ExtensionChange {
    /** Is told about changes of the catalog. It is called on the apply loop, and must not block. */
    public interface Listener {
        void keyspaceChanged(long clusterId);

        /**
         * Reports that the names of the main store, the policy, the route fences or the leaving
         * members may have changed.
         */
        void clusterChanged();

        /** Reports that the whole catalog was loaded or replaced. */
        void catalogReplaced();

        /**
         * Reports that another member is behind this one, and which reply it wants. This is also
         * called, with {@code NOTHING}, when this member finds that it is behind.
         */
        void serialsDiffer(CatalogChange.WantedReply wantedReply);
    }

    /** The key of the row that stores {@link #serial} and {@link #highestKnownSerial}. */
    private static final String SERIALS_KEY = "counts";

    private final CatalogRows rows;
    private final long mainClusterId;
    private final Supplier<ClusterView> members;
    private final Listener listener;

    // Guarded by this. A thread that also needs the backend's lock must take that one first.
    private CatalogContent content;
    private long serial;

    /** The log is known to have had at least this many changes of the catalog. */
    private long highestKnownSerial;

    /** See {@link #suspendRefusalOfOlderMembers}. It is not stored. */
    private boolean isRefusalSuspended;

    /** The catalog from which {@link #cachedAwaitsUpgrade} was computed. */
    private @Nullable Catalog cachedForCatalog;

    private boolean cachedAwaitsUpgrade;

    /**
     * Creates an empty store. {@link #load} reads the rows.
     *
     * @param mainClusterId the main store's cluster ID
     */
    public CatalogStore(
            CatalogRows rows,
            long mainClusterId,
            Supplier<ClusterView> members,
            Listener listener) {
        this.rows = rows;
        this.mainClusterId = mainClusterId;
        this.members = members;
        this.listener = listener;
        this.content = new CatalogContent(rows, mainClusterId, listener::keyspaceChanged);
    }

    /** Reads the rows, at the start and after a leader's snapshot. */
    public void load() throws IOException {
        Map<String, ByteString> all = rows.all();
        ByteString serialsRow = all.remove(SERIALS_KEY);
        CatalogContent loaded = read(all);
        synchronized (this) {
            content = loaded;
            serial = 0;
            if (serialsRow != null) {
                CatalogEncoding.In in = new CatalogEncoding.In(serialsRow);
                serial = in.number();
                highestKnownSerial = Math.max(highestKnownSerial, in.number());
            }
        }
        listener.catalogReplaced();
    }

    /**
     * Marks every keyspace as an orphan, whose replicas never run, and clears the marks of leaving
     * members. Call this after a restore of the main store. The members may still have their old
     * IDs, and files that are newer than the restored records. So the records must not cause any
     * change to these files. For the same reason, a deleted keyspace keeps its files until an
     * operator sets a new time.
     */
    public synchronized void markAllAsOrphans() {
        for (Keyspace each : List.copyOf(content.keyspaces())) {
            Keyspace orphan = each.withLifecycle(/* isOrphan= */ true, each.lifecycle().learners());
            content.put(
                    each.keepUntilMillis() == 0
                            ? orphan
                            : orphan.withState(each.state(), Long.MAX_VALUE));
        }
        List.copyOf(content.leavingMembers())
                .forEach(member -> content.setLeaving(member, /* isLeaving= */ false));
    }

    /** Returns the content for direct changes. Only for a database that no member has open. */
    synchronized CatalogContent content() {
        return content;
    }

    private CatalogContent read(Map<String, ByteString> all) throws IOException {
        CatalogContent loaded = new CatalogContent(rows, mainClusterId, listener::keyspaceChanged);
        for (Map.Entry<String, ByteString> row : all.entrySet()) {
            try {
                loaded.loadRow(row.getKey(), row.getValue());
            } catch (IOException e) {
                throw new IOException(
                        "bucket cluster, key "
                                + NameRules.quoted(CatalogRows.PREFIX + row.getKey())
                                + ": "
                                + e.getMessage(),
                        e);
            }
        }
        return loaded;
    }

    @Override
    public synchronized void apply(ByteString bytes) throws RefusedException {
        CatalogEncoding.LoggedChange logged;
        boolean isReplaced;
        try {
            logged = CatalogEncoding.decode(bytes);
            isReplaced =
                    logged.change() instanceof CatalogChange.Copy copy
                            && adopt(copy, logged.serial());
        } catch (IOException e) {
            // A member of a later release has proposed a change that this release cannot read.
            // Count it as missed.
            highestKnownSerial++;
            writeSerials();
            listener.serialsDiffer(CatalogChange.WantedReply.NOTHING);
            throw NameRules.refused("this release cannot apply the change: " + e.getMessage());
        }
        boolean isAheadOfProposer = serial > logged.serial();
        serial++;
        highestKnownSerial = Math.max(highestKnownSerial, logged.serial()) + 1;
        writeSerials();
        if (isReplaced) {
            listener.catalogReplaced();
        }
        if (isAheadOfProposer
                && logged.change()
                        instanceof CatalogChange.Compare(CatalogChange.WantedReply wantedReply)) {
            listener.serialsDiffer(wantedReply);
        } else if (isBehind()) {
            listener.serialsDiffer(CatalogChange.WantedReply.NOTHING);
        }
        int fencesBefore = content.fences().size();
        AccessPolicy policyBefore = content.policy();
        new CatalogRules(content, members.get()).apply(logged.change(), serial);
        boolean endsSuspension =
                isRefusalSuspended
                        && (!content.policy().refusesOlderMembers()
                                || logged.change()
                                        .equals(CatalogChange.Decide.REFUSE_OLDER_MEMBERS));
        isRefusalSuspended &= !endsSuspension;
        if (endsSuspension
                || logged.change() instanceof CatalogChange.Update
                || logged.change() instanceof CatalogChange.Leave
                || !content.policy().equals(policyBefore)
                || content.fences().size() < fencesBefore) {
            listener.clusterChanged();
        }
    }

    /**
     * Replaces the catalog with a copy, if this member needs it, and returns whether it did. This
     * member remains behind if the catalog has changed since the copy was made.
     */
    private boolean adopt(CatalogChange.Copy copy, long copySerial) throws IOException {
        if (copySerial <= serial && !(copy.mustAllAdopt() && isBehind())) {
            return false;
        }
        content = read(copy.rows());
        rows.all().keySet().stream()
                .filter(key -> !copy.rows().containsKey(key))
                .forEach(rows::delete);
        copy.rows().forEach(rows::put);
        serial = copySerial;
        if (copy.mustAllAdopt()) {
            highestKnownSerial = copySerial;
        }
        return true;
    }

    private void writeSerials() {
        rows.put(
                SERIALS_KEY, new CatalogEncoding.Out().numbers(serial, highestKnownSerial).bytes());
    }

    /** Returns the bytes to propose for this change. */
    public ByteString encode(CatalogChange change) {
        return CatalogEncoding.encode(new CatalogEncoding.LoggedChange(serial(), change));
    }

    /** Returns the bytes to propose for a {@link CatalogChange.Copy} of the whole catalog. */
    public ByteString encodeCopy(boolean mustAllAdopt) throws IOException {
        // The serial is read together with the rows, which the apply loop may be changing.
        Map<String, ByteString> all = new TreeMap<>(rows.all());
        ByteString serialsRow = all.remove(SERIALS_KEY);
        long storedSerial = serialsRow == null ? 0 : new CatalogEncoding.In(serialsRow).number();
        return CatalogEncoding.encode(
                new CatalogEncoding.LoggedChange(
                        storedSerial, new CatalogChange.Copy(all, mustAllAdopt)));
    }

    /** Checks a creation, and returns the keyspace that it would add now. Changes nothing. */
    public synchronized Keyspace preview(CatalogChange.Create change) throws RefusedException {
        return new CatalogRules(content, members.get()).checkCreation(change);
    }

    public synchronized Catalog catalog() {
        return content.catalog();
    }

    public synchronized @Nullable Keyspace get(long clusterId) {
        return content.get(clusterId);
    }

    public synchronized AccessPolicy policy() {
        return content.policy();
    }

    /** Whether this member keeps etcd and Plinth up to 0.4.0 out. */
    public synchronized boolean refusesOlderMembers() {
        return content.policy().refusesOlderMembers() && !isRefusalSuspended;
    }

    /**
     * Lets older members in until the cluster decides again to refuse them. An older release leaves
     * the stored policy as it is. So if the cluster has gone back to such a release, the policy may
     * still say "refuse", and the first member to be upgraded again would cut itself off from all
     * others.
     */
    public synchronized void suspendRefusalOfOlderMembers() {
        isRefusalSuspended = content.policy().refusesOlderMembers();
    }

    /**
     * Whether the cluster waits for its last older member to be upgraded, and will refuse older
     * members from then on.
     */
    @SuppressWarnings("ReferenceEquality") // a catalog is replaced when it changes, and is large
    public synchronized boolean awaitsUpgrade() {
        if (content.policy().refusesOlderMembers()) {
            return isRefusalSuspended;
        }
        // The result is cached, because the controller asks in each of its turns, and computing it
        // reads every keyspace.
        Catalog catalog = content.catalog();
        if (catalog != cachedForCatalog) {
            cachedForCatalog = catalog;
            cachedAwaitsUpgrade = catalog.access().awaitsUpgrade();
        }
        return cachedAwaitsUpgrade;
    }

    public synchronized boolean isLeaving(long memberId) {
        return content.leavingMembers().contains(memberId);
    }

    /** Whether a {@link RouteFence} needs a {@link CatalogChange.ConfirmRoutes} of this member. */
    public synchronized boolean needsConfirmationFrom(long memberId) {
        return !content.fences().isEmpty()
                && new RouteFenceRules(content, members.get().members().keySet())
                        .needsConfirmationFrom(memberId);
    }

    /** Whether the member can work as if there were no keyspaces. */
    public synchronized boolean isUnused() {
        return content.isEmpty() && !isBehind();
    }

    /** Whether this copy is known to have missed entries. */
    public synchronized boolean isBehind() {
        return highestKnownSerial > serial;
    }

    /** How many of the catalog's entries this copy has applied or refused. */
    public synchronized long serial() {
        return serial;
    }

    /**
     * Decodes a catalog from its rows, such as those in a backup.
     *
     * @param stored the rows by their keys, without {@link CatalogRows#PREFIX}
     */
    public static Catalog catalogOf(Map<String, ByteString> stored) throws IOException {
        CatalogContent content =
                new CatalogContent(
                        CatalogRows.of(() -> {
                            throw new IllegalStateException("reading changes no row");
                        }),
                        /* mainClusterId= */ 0,
                        _ -> {});
        for (Map.Entry<String, ByteString> row : stored.entrySet()) {
            if (!row.getKey().equals(SERIALS_KEY)) {
                content.loadRow(row.getKey(), row.getValue());
            }
        }
        return content.catalog();
    }
}
