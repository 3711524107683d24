package dev.plinth.server.state.apply;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.SchemaBucket;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Says whether prefix quotas refuse entries. etcd executes every put, so a {@link ClusterRow}
 * switches the quotas off while an etcd is a member. Without the row they are on, as they were for
 * the entries of Plinth up to 0.5.0.
 *
 * <p>etcd skips that row. So a member <em>presumes</em> that the quotas are off if etcd has written
 * its database, or if it meets an etcd before it has the row. A wrong presumption matters only for
 * writes that race for the last room of a quota, because the member that receives a write checks it
 * before it proposes it. The next row ends the presumption. So does a write whose entry says that
 * its proposer enforces quotas, and this comes in time for the writes that race. But the proposer
 * must have applied every row that this member may have skipped. If it lags, it may enforce quotas
 * that are already off.
 *
 * <p>The apply loop applies the rows. Any thread may call the other methods.
 */
public final class QuotaSwitch {
    private static final String ROW = "plinthPrefixQuotas";

    public static final ClusterRow ON = new ClusterRow(ROW, "on");
    public static final ClusterRow OFF = new ClusterRow(ROW, "off");

    /**
     * No entry has this value. A member writes it only into its own database, followed by the index
     * of the last entry that may have been a skipped row.
     */
    private static final String PRESUMED_OFF = "presumed-off:";

    private static final long STILL_ENFORCED = Long.MAX_VALUE;

    private final AtomicReference<@Nullable ClusterRow> row = new AtomicReference<>();
    private volatile boolean mayProposeExcess;
    private volatile boolean mayLogHaveRefusal;
    private volatile boolean hasQuotas;
    private volatile Runnable onEnforcement = () -> {};

    /** The last entry that a quota may have refused, or {@link #STILL_ENFORCED}. */
    private volatile long lastEnforcedIndex;

    /**
     * Prepares a database that was just opened. The change becomes durable with the first
     * checkpoint, which also ends the evidence of who had written the database.
     *
     * @param mayBeFromEtcd whether another program than Plinth has written it last
     * @param isKeyspace a keyspace has no member that runs etcd, but it may have been made from a
     *     snapshot of a main store with the row
     */
    public static void prepare(Backend backend, boolean mayBeFromEtcd, boolean isKeyspace) {
        boolean needsChange =
                isKeyspace
                        ? ClusterRow.read(backend, ROW) != null
                        : mayBeFromEtcd && backend.consistentIndex() > 0;
        if (!needsChange) {
            return;
        }
        backend.beginMaintenance();
        try {
            if (isKeyspace) {
                backend.delete(SchemaBucket.CLUSTER, ROW.getBytes(UTF_8));
            } else {
                // Enforced quotas cannot have gone off unseen: an etcd learns of that only from a
                // snapshot, which has the row. So the row "on" most likely means that a tool of
                // etcd has only rewritten the file.
                boolean wasOn = ON.value().equals(ClusterRow.read(backend, ROW));
                presumedOff(wasOn ? 0 : backend.consistentIndex()).writeTo(backend);
            }
        } finally {
            backend.endMaintenance();
        }
    }

    private static ClusterRow presumedOff(long lastSkippedIndex) {
        return new ClusterRow(ROW, PRESUMED_OFF + lastSkippedIndex);
    }

    void recover(Backend backend) {
        String value = ClusterRow.read(backend, ROW);
        row.set(value == null ? null : new ClusterRow(ROW, value));
    }

    /** Follows a row that an entry has written, if it is the switch. */
    public void apply(ClusterRow written) {
        if (written.name().equals(ROW)) {
            row.set(written);
        }
    }

    /** Presumes that the quotas are off, unless this member has a row. */
    public void presumeOffIfUnset() {
        var _ = row.compareAndSet(null, presumedOff(0));
    }

    /** Whether entries are executed although they exceed a quota. */
    public boolean isOff() {
        ClusterRow current = row.get();
        return current != null && !current.equals(ON);
    }

    /** Whether there is neither a row nor a presumption. */
    public boolean isUnset() {
        return row.get() == null;
    }

    /** Sets what to do when quotas begin to refuse entries. It must not block. */
    public void onEnforcement(Runnable action) {
        onEnforcement = action;
    }

    /**
     * Follows the store's quotas. The apply loop calls this after each change of the state.
     *
     * @param index no later entry was applied under the earlier state
     * @return whether the quotas have just stopped refusing entries
     */
    public boolean noteQuotas(boolean exist, long index) {
        boolean isEnforced = exist && !isOff();
        boolean wasEnforced = lastEnforcedIndex == STILL_ENFORCED;
        if (hasQuotas != exist) {
            hasQuotas = exist;
        }
        if (isEnforced && !wasEnforced) {
            lastEnforcedIndex = STILL_ENFORCED;
            mayLogHaveRefusal = true;
            onEnforcement.run();
        } else if (wasEnforced && !isEnforced) {
            lastEnforcedIndex = index;
        }
        return wasEnforced && !isEnforced;
    }

    /** Notes that quotas may have refused entries up to this index, before the member started. */
    public void presumeRefusalsUpTo(long index) {
        lastEnforcedIndex = index;
        mayLogHaveRefusal = true;
    }

    /** Whether quotas may have refused an entry after this index, or may still do so. */
    public boolean mayRefuseAfter(long index) {
        return index < lastEnforcedIndex;
    }

    /** Whether the log says that no member refuses further entries. A presumption is not enough. */
    public boolean hasEnforcementEndedForAll() {
        return !hasQuotas || OFF.equals(row.get());
    }

    /** Whether this member's log may have an entry that a quota has refused. */
    public boolean mayLogHaveRefusal() {
        return mayLogHaveRefusal;
    }

    /** Notes that the entries up to an index have left the log. Only for the apply loop. */
    public void noteLogDropped(long index) {
        mayLogHaveRefusal = mayRefuseAfter(index);
    }

    /** Whether the quotas are off on this member, but no entry has said so. */
    public boolean isPresumed() {
        ClusterRow current = row.get();
        return current != null && current.value().startsWith(PRESUMED_OFF);
    }

    /** Whether a proposer that enforced quotas at this applied index refutes a presumption. */
    boolean isRefutedAt(long proposersIndex) {
        ClusterRow current = row.get();
        return current != null
                && current.value().startsWith(PRESUMED_OFF)
                && proposersIndex
                        >= Long.parseLong(current.value().substring(PRESUMED_OFF.length()));
    }

    /**
     * Sets whether it is safe to propose writes that exceed a quota while the quotas are off. It is
     * not if any member might still refuse them.
     */
    public void allowExcess(boolean isSafe) {
        mayProposeExcess = isSafe;
    }

    /** Whether this member proposes its clients' writes without checking the quotas. */
    public boolean proposesExcess() {
        return mayProposeExcess && OFF.equals(row.get());
    }
}
