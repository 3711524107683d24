package dev.plinth.server.clients.policy;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * Limits the <em>settings</em> of a store: its users, roles, alarms and prefix quotas. They stay in
 * the heap, and each start loads all of them. A change reserves its memory before it is proposed.
 * Thread-safe.
 */
public final class SettingsLimit {
    /**
     * The charge for an alarm. It is more than its size, because each write and each status goes
     * through all alarms.
     */
    private static final long ALARM_BYTES = 1 << 10;

    /**
     * A change of a role or user writes all of it again, and a start or a query reads it as a
     * whole. Each makes up to this many copies.
     */
    private static final int RECORD_COPIES = 3;

    private final AuthStore auth;
    private final AlarmStore alarms;
    private final LongSupplier prefixQuotaBytes;
    private final LongSupplier limitBytes;
    private final String owner;
    private final AtomicLong reservedBytes = new AtomicLong();

    /** The number of changes that have a reservation. Guarded by this. */
    private int pendingChanges;

    /**
     * @param owner names the store in errors, as in "this keyspace"
     */
    public SettingsLimit(
            AuthStore auth,
            AlarmStore alarms,
            LongSupplier prefixQuotaBytes,
            LongSupplier limitBytes,
            String owner) {
        this.auth = auth;
        this.alarms = alarms;
        this.prefixQuotaBytes = prefixQuotaBytes;
        this.limitBytes = limitBytes;
        this.owner = owner;
    }

    /** The estimated heap of the settings, and of the changes that are not applied yet. */
    public long usedBytes() {
        return reservedBytes.get()
                + auth.heapBytes()
                + ALARM_BYTES * alarms.active().size()
                + prefixQuotaBytes.getAsLong();
    }

    /** Implements {@link ClientPolicy#reserveSetting}. */
    public synchronized Runnable reserve(MessageLite request) throws RefusedException {
        long bytes =
                request instanceof AlarmRequest alarm
                                && alarm.getAction() == AlarmRequest.AlarmAction.ACTIVATE
                        ? ALARM_BYTES
                        : auth.growthBytes(request, pendingChanges);
        if (bytes == 0) {
            return () -> {};
        }
        Runnable release = reserve(bytes, RECORD_COPIES * auth.rewrittenBytes(request));
        pendingChanges++;
        return () -> {
            synchronized (this) {
                release.run();
                pendingChanges--;
            }
        };
    }

    /** Reserves memory, and returns the task that releases it. */
    public synchronized Runnable reserve(long bytes) throws RefusedException {
        return reserve(bytes, /* temporaryBytes= */ 0);
    }

    /**
     * @param temporaryBytes must fit too, but are not reserved, because changes are applied one at
     *     a time
     */
    private Runnable reserve(long bytes, long temporaryBytes) throws RefusedException {
        if (isExceededBy(bytes + temporaryBytes)) {
            throw refusal(bytes + temporaryBytes);
        }
        reservedBytes.addAndGet(bytes);
        return () -> reservedBytes.addAndGet(-bytes);
    }

    public boolean isExceededBy(long moreBytes) {
        return usedBytes() + moreBytes > limitBytes.getAsLong();
    }

    /**
     * Whether one more setting would be refused. The test uses an alarm's charge as the typical
     * size of a setting, since a user takes about as much.
     */
    public boolean isFull() {
        return isExceededBy(ALARM_BYTES);
    }

    /** The error for a change that needs this much more memory. */
    public RefusedException refusal(long moreBytes) {
        String remedy =
                (moreBytes > 0 ? "this change needs " + moreBytes + " more; " : "")
                        + "delete some of them";
        return refusal(
                "users, roles, alarms and prefix quotas of " + owner,
                usedBytes(),
                limitBytes.getAsLong(),
                remedy);
    }

    /** The error for anything of a store that has used up its part of the heap. */
    public static RefusedException refusal(String what, long used, long limit, String remedy) {
        return RefusedException.of(
                EtcdError.MEMORY_BUDGET_EXCEEDED,
                "memory budget exceeded: the "
                        + what
                        + " take "
                        + used
                        + " of "
                        + limit
                        + " bytes; "
                        + remedy
                        + ", or give the member a larger heap");
    }
}
