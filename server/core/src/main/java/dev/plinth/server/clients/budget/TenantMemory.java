package dev.plinth.server.clients.budget;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.mvcc.quota.NamespaceQuotas;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.memory.Allowance;
import dev.plinth.server.memory.MemoryShare;
import dev.plinth.server.memory.MemoryShare.Kind;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The limits that only keyspaces have. The main store's root is the operator, and may fill the heap
 * as in etcd. A tenant who did so would end the process for all.
 *
 * <p>A member refuses the calls of its own clients. Entries of the log are always applied. Any
 * thread.
 */
public final class TenantMemory {
    /** Settings are never given back by themselves, so a few keyspaces must not get them all. */
    private static final int SETTINGS_PARTS = 8;

    /** More than it takes, because each write and each status goes through all alarms. */
    private static final long ALARM_BYTES = 1 << 10;

    /** With so few quotas of prefixes, a keyspace takes puts whatever else is full. */
    private static final long QUOTA_BYTES_FREE = 64 << 10;

    /** Such a part of the room for calls is kept for renewals of leases. */
    private static final int VITAL_PARTS = 8;

    private final AuthStore auth;
    private final NamespaceQuotas quotas;
    private final Allowance settings;
    private final Allowance tokens;
    private final Allowance calls;
    private final SpareRoom spare;
    private final AtomicLong promisedBytes = new AtomicLong();
    private final AtomicLong callBytes = new AtomicLong();

    /** The changes that have a promise. Guarded by this. */
    private int underWay;

    public TenantMemory(
            AuthStore auth, AlarmStore alarms, NamespaceQuotas quotas, MemoryShare share) {
        this.auth = auth;
        this.quotas = quotas;
        AtomicLong promised = promisedBytes;
        settings =
                share.of(Kind.SETTINGS)
                        .watch(() ->
                                promised.get()
                                        + auth.heapBytes()
                                        + ALARM_BYTES * alarms.active().size()
                                        + quotas.heapBytes());
        tokens = share.of(Kind.TOKENS).watch(auth.tokens()::heapBytes);
        calls = share.of(Kind.CALLS).watch(callBytes::get);
        spare = new SpareRoom(() -> share.of(Kind.CALLS).limitBytes() / VITAL_PARTS);
    }

    /**
     * It comes on top of the limit of calls, because streams of renewals may fill that for good.
     */
    public SpareRoom spareRoom() {
        return spare;
    }

    /**
     * Keeps room for what a change of users, roles or alarms adds. Other requests always pass.
     *
     * @return to be run once, when the request is applied or has failed
     */
    public synchronized Runnable promise(MessageLite request) throws RefusedException {
        long bytes =
                request instanceof AlarmRequest alarm
                                && alarm.getAction() == AlarmRequest.AlarmAction.ACTIVATE
                        ? ALARM_BYTES
                        : auth.growthBytes(request, underWay);
        if (bytes == 0) {
            return () -> {};
        }
        if (lacksSettings(bytes)) {
            throw settingsRefusal();
        }
        promisedBytes.addAndGet(bytes);
        underWay++;
        settings.refresh();
        return () -> kept(bytes);
    }

    private synchronized void kept(long bytes) {
        promisedBytes.addAndGet(-bytes);
        underWay--;
    }

    private RefusedException settingsRefusal() {
        return refusal(
                "users, roles, alarms and prefix quotas",
                settings.usedBytes(),
                settingBytesMax(),
                "delete some of them");
    }

    private boolean lacksSettings(long moreBytes) {
        return settings.usedBytes() + moreBytes > settingBytesMax();
    }

    private long settingBytesMax() {
        return Math.min(settings.limitBytes(), settings.totalBytes() / SETTINGS_PARTS);
    }

    /** Whether even one more alarm, which is about the size of a user, would be refused. */
    public boolean areSettingsFull() {
        return lacksSettings(ALARM_BYTES);
    }

    /** Any put may define a quota of a prefix. Most are not decoded, so their keys are unknown. */
    void checkPut() throws RefusedException {
        if (arePutsRefused()) {
            throw settingsRefusal();
        }
    }

    /** Whether {@link #checkPut} fails. */
    public boolean arePutsRefused() {
        return quotas.heapBytes() > QUOTA_BYTES_FREE && lacksSettings(0);
    }

    public void checkLogin() throws RefusedException {
        if (areTokensFull()) {
            tokens.fellShort();
            throw refusal(
                    "tokens",
                    tokens.usedBytes(),
                    tokens.limitBytes(),
                    "reuse them, and let the others expire");
        }
    }

    /** Whether logins are refused. */
    public boolean areTokensFull() {
        tokens.refresh();
        return tokens.usedBytes() >= tokens.limitBytes();
    }

    /** Whether {@link #chargeCall} would refuse a call of this size that keeps no lease alive. */
    public boolean areCallsFull(long bytes) {
        return callBytes.get() + bytes > callBytesMax(/* isVital= */ false);
    }

    private long callBytesMax(boolean isVital) {
        long all = calls.limitBytes();
        return isVital ? all : all - all / VITAL_PARTS;
    }

    /**
     * Charges what a call holds until its end.
     *
     * @param isVital whether it keeps leases alive
     */
    public void chargeCall(long bytes, boolean isVital) throws RefusedException {
        long limit = callBytesMax(isVital);
        long used = callBytes.getAndAdd(bytes);
        if (used + bytes > limit) {
            releaseCall(bytes);
            calls.fellShort();
            throw refusal("open calls", used, limit, "close some streams");
        }
        calls.refresh();
    }

    public void releaseCall(long bytes) {
        callBytes.addAndGet(-bytes);
        calls.refresh();
    }

    private static RefusedException refusal(String what, long used, long limit, String remedy) {
        return RefusedException.of(
                EtcdError.MEMORY_BUDGET_EXCEEDED,
                "memory budget exceeded: the "
                        + what
                        + " of this keyspace take "
                        + used
                        + " of "
                        + limit
                        + " bytes; "
                        + remedy
                        + ", or give the member a larger heap");
    }
}
