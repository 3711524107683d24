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
 * each copy counts the entries that it has applied or refused, which is its <i>serial</i>, and each
 * entry carries the count of its proposer. A member that finds a higher count than its own is
 * behind, until it gets a {@link CatalogChange.Copy}. It cannot apply the missed entries again,
 * because its database already counts them as applied.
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
        void replaced();

        /**
         * Reports what a member that has applied fewer entries wants from this one. It is also
         * called, with {@code NOTHING}, when this member finds that it is behind itself.
         */
        void compared(CatalogChange.Wish wish);
    }

    /** The key of the row that stores {@link #serial} and {@link #knownSerial}. */
    private static final String COUNTS = "counts";

    private final CatalogRows rows;
    private final long homeId;
    private final Supplier<ClusterView> members;
    private final Listener listener;

    // Guarded by this. A thread that also needs the backend's lock must take that one first.
    private CatalogContent content;
    private long serial;

    /** The log has had at least this many of the catalog's entries. */
    private long knownSerial;

    /** See {@link #suspendRefusal}. It is not stored. */
    private boolean isRefusalSuspended;

    /** The catalog for which {@link #awaitsUpgrade} holds its answer. */
    private @Nullable Catalog examined;

    private boolean awaitsUpgrade;

    /**
     * Creates an empty store. {@link #load} reads the rows.
     *
     * @param homeId the main store's cluster ID
     */
    public CatalogStore(
            CatalogRows rows, long homeId, Supplier<ClusterView> members, Listener listener) {
        this.rows = rows;
        this.homeId = homeId;
        this.members = members;
        this.listener = listener;
        this.content = new CatalogContent(rows, homeId, listener::keyspaceChanged);
    }

    /** Reads the rows, at the start and after a leader's snapshot. */
    public void load() throws IOException {
        Map<String, ByteString> all = rows.all();
        ByteString counts = all.remove(COUNTS);
        CatalogContent loaded = read(all);
        synchronized (this) {
            content = loaded;
            serial = 0;
            if (counts != null) {
                CatalogEncoding.In in = new CatalogEncoding.In(counts);
                serial = in.number();
                knownSerial = Math.max(knownSerial, in.number());
            }
        }
        listener.replaced();
    }

    /**
     * Marks every keyspace as an orphan, whose replicas never run, and clears the marks of leaving
     * members. This follows a restore of the main store. The members may still have their old IDs,
     * and files that are newer than the restored records, so nothing may touch these files because
     * of the records. That is also why a deleted keyspace keeps its files until an operator sets a
     * new time.
     */
    public synchronized void disown() {
        for (Keyspace each : List.copyOf(content.keyspaces())) {
            Keyspace orphan = each.withOrigin(/* isOrphan= */ true, each.origin().learners());
            content.put(
                    each.keepUntilMillis() == 0
                            ? orphan
                            : orphan.with(each.state(), Long.MAX_VALUE));
        }
        List.copyOf(content.leaving())
                .forEach(member -> content.setLeaving(member, /* isLeaving= */ false));
    }

    /** Returns the content for direct changes. Only for a database that no member has open. */
    synchronized CatalogContent content() {
        return content;
    }

    private CatalogContent read(Map<String, ByteString> all) throws IOException {
        CatalogContent loaded = new CatalogContent(rows, homeId, listener::keyspaceChanged);
        for (Map.Entry<String, ByteString> row : all.entrySet()) {
            try {
                loaded.read(row.getKey(), row.getValue());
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
        CatalogEncoding.Stamped stamped;
        boolean isReplaced;
        try {
            stamped = CatalogEncoding.decode(bytes);
            isReplaced =
                    stamped.change() instanceof CatalogChange.Copy copy
                            && adopt(copy, stamped.serial());
        } catch (IOException e) {
            // A member of a later release has proposed a change that this release cannot read.
            // Count it as missed.
            knownSerial++;
            writeCounts();
            listener.compared(CatalogChange.Wish.NOTHING);
            throw NameRules.refused("this release cannot apply the change: " + e.getMessage());
        }
        boolean isAheadOfProposer = serial > stamped.serial();
        serial++;
        knownSerial = Math.max(knownSerial, stamped.serial()) + 1;
        writeCounts();
        if (isReplaced) {
            listener.replaced();
        }
        if (isAheadOfProposer
                && stamped.change() instanceof CatalogChange.Compare(CatalogChange.Wish wish)) {
            listener.compared(wish);
        } else if (isBehind()) {
            listener.compared(CatalogChange.Wish.NOTHING);
        }
        int fencesBefore = content.fences().size();
        AccessPolicy policyBefore = content.policy();
        new CatalogRules(content, members.get()).apply(stamped.change(), serial);
        boolean endsSuspension =
                isRefusalSuspended
                        && (!content.policy().refusesOlderMembers()
                                || stamped.change().equals(CatalogChange.Decide.REFUSAL));
        isRefusalSuspended &= !endsSuspension;
        if (endsSuspension
                || stamped.change() instanceof CatalogChange.Update
                || stamped.change() instanceof CatalogChange.Leave
                || !content.policy().equals(policyBefore)
                || content.fences().size() < fencesBefore) {
            listener.clusterChanged();
        }
    }

    /**
     * Replaces the catalog with a copy, if this member needs it, and returns whether it did. If the
     * catalog has changed between the making of the copy and its entry in the log, this member
     * remains behind.
     */
    private boolean adopt(CatalogChange.Copy copy, long copySerial) throws IOException {
        if (copySerial <= serial && !(copy.isBest() && isBehind())) {
            return false;
        }
        content = read(copy.rows());
        rows.all().keySet().stream()
                .filter(key -> !copy.rows().containsKey(key))
                .forEach(rows::delete);
        copy.rows().forEach(rows::put);
        serial = copySerial;
        if (copy.isBest()) {
            knownSerial = copySerial;
        }
        return true;
    }

    private void writeCounts() {
        rows.put(COUNTS, new CatalogEncoding.Out().numbers(serial, knownSerial).bytes());
    }

    /** Returns the bytes to propose for this change. */
    public ByteString encode(CatalogChange change) {
        return CatalogEncoding.encode(new CatalogEncoding.Stamped(serial(), change));
    }

    /** Returns the bytes to propose for a {@link CatalogChange.Copy} of the whole catalog. */
    public ByteString encodeCopy(boolean isBest) throws IOException {
        // The count is read together with the rows, which the apply loop may be changing.
        Map<String, ByteString> all = new TreeMap<>(rows.all());
        ByteString counts = all.remove(COUNTS);
        long count = counts == null ? 0 : new CatalogEncoding.In(counts).number();
        return CatalogEncoding.encode(
                new CatalogEncoding.Stamped(count, new CatalogChange.Copy(all, isBest)));
    }

    /** Checks a creation, and returns the keyspace that it would add now. Changes nothing. */
    public synchronized Keyspace preview(CatalogChange.Create change) throws RefusedException {
        return new CatalogRules(content, members.get()).admit(change);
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
    public synchronized void suspendRefusal() {
        isRefusalSuspended = content.policy().refusesOlderMembers();
    }

    /** Whether older members are to be refused as soon as the cluster is known to have none. */
    @SuppressWarnings("ReferenceEquality") // a catalog is replaced when it changes, and is large
    public synchronized boolean awaitsUpgrade() {
        if (content.policy().refusesOlderMembers()) {
            return isRefusalSuspended;
        }
        // The controller asks in each of its turns, and the answer takes a look at every keyspace.
        Catalog catalog = content.catalog();
        if (catalog != examined) {
            examined = catalog;
            awaitsUpgrade = catalog.access().awaitsUpgrade();
        }
        return awaitsUpgrade;
    }

    public synchronized boolean isLeaving(long memberId) {
        return content.leaving().contains(memberId);
    }

    /** Whether a {@link RouteFence} needs a {@link CatalogChange.Confirm} of this member. */
    public synchronized boolean awaits(long memberId) {
        return !content.fences().isEmpty()
                && new RouteFenceRules(content, members.get().members().keySet()).awaits(memberId);
    }

    /** Whether the member can work as if there were no keyspaces. */
    public synchronized boolean isUnused() {
        return content.isEmpty() && !isBehind();
    }

    /** Whether this copy is known to have missed entries. */
    public synchronized boolean isBehind() {
        return knownSerial > serial;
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
                        /* homeId= */ 0,
                        _ -> {});
        for (Map.Entry<String, ByteString> row : stored.entrySet()) {
            if (!row.getKey().equals(COUNTS)) {
                content.read(row.getKey(), row.getValue());
            }
        }
        return content.catalog();
    }
}
