package dev.plinth.keyspaces.policy;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.AlarmRequest;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.keyspaces.memory.OvercommitPool;
import dev.plinth.mvcc.quota.NamespaceQuotas;
import dev.plinth.server.clients.budget.ConnectionBacklog;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.context.ServiceLimits;
import dev.plinth.server.clients.policy.CallQuota;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.clients.policy.ResponseCharging;
import dev.plinth.server.clients.policy.WatchLimiter;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.memory.StoreQuotas;
import dev.plinth.server.memory.StoreQuotas.Kind;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.apply.TxnRanges;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.result.RefusedException;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The limits for the clients of a keyspace, which keep one tenant from exhausting what all stores
 * share. <em>Settings</em> are its users, roles, alarms and prefix quotas, which stay in the heap.
 * Any thread may use it.
 */
public final class TenantPolicy implements ClientPolicy {
    /** A transaction may always have this many compares and operations over ranges of keys. */
    private static final int TXN_RANGES_ALWAYS_ALLOWED = 1024;

    /**
     * A JSON request may always have this many values, which leaves room for nested transactions.
     */
    private static final long JSON_VALUES_BASE = 1 << 16;

    /**
     * The further JSON values for each operation that a transaction may have. A compare and two
     * operations have about 40 values if they spell out every field.
     */
    private static final long JSON_VALUES_PER_OPERATION = 64;

    /**
     * One keyspace gets at most an eighth of the memory for settings. That memory is never freed by
     * itself, so a few keyspaces must not get all of it.
     */
    private static final int SETTINGS_DIVISOR = 8;

    /**
     * The charge for an alarm. It is more than its size, because each write and each status goes
     * through all alarms.
     */
    private static final long ALARM_BYTES = 1 << 10;

    /**
     * While its prefix quotas take at most this much memory, a keyspace accepts puts even if its
     * settings are full.
     */
    private static final long PREFIX_QUOTA_BYTES_TOLERATED = 64 << 10;

    private final AuthStore auth;
    private final NamespaceQuotas prefixQuotas;
    private final MemoryQuota settingsQuota;
    private final MemoryQuota tokensQuota;
    private final TenantCallQuota callQuota;
    private final MemoryBudget memory;
    private final int txnOperationsMax;
    private final OvercommitPool.Account overcommit;
    private final AtomicLong reservedBytes = new AtomicLong();

    /** The number of changes of settings that have a reservation. Guarded by this. */
    private int pendingChanges;

    public TenantPolicy(
            AuthStore auth,
            AlarmStore alarms,
            NamespaceQuotas prefixQuotas,
            MemoryBudget memory,
            ServiceLimits limits,
            OvercommitPool.Account overcommit) {
        this.auth = auth;
        this.prefixQuotas = prefixQuotas;
        this.memory = memory;
        this.txnOperationsMax = limits.txnOperationsMax();
        this.overcommit = overcommit;
        StoreQuotas quotas = memory.quotas();
        AtomicLong reserved = reservedBytes;
        settingsQuota =
                quotas.of(Kind.SETTINGS)
                        .setUsageSource(() ->
                                reserved.get()
                                        + auth.heapBytes()
                                        + ALARM_BYTES * alarms.active().size()
                                        + prefixQuotas.heapBytes());
        tokensQuota = quotas.of(Kind.TOKENS).setUsageSource(auth.tokens()::heapBytes);
        callQuota = new TenantCallQuota(quotas.of(Kind.CALLS));
    }

    /**
     * The account from which the keyspace borrows memory for watch messages that exceed its budget.
     */
    public OvercommitPool.Account overcommit() {
        return overcommit;
    }

    /**
     * Limits the compares and operations over ranges of keys. Each of them may visit all keys, and
     * nested transactions allow 100,000 of them. A member cannot abort an entry once it is applying
     * it. A transaction without nesting always passes.
     */
    @Override
    public void checkTxn(TxnRequest txn) throws RefusedException {
        // Without nesting, the compares and each of the two branches may have txnOperationsMax.
        long allowed = Math.max(TXN_RANGES_ALWAYS_ALLOWED, 3L * txnOperationsMax);
        int ranges = TxnRanges.count(txn);
        if (ranges > allowed) {
            throw RefusedException.of(
                    EtcdError.TOO_MANY_OPERATIONS,
                    EtcdError.TOO_MANY_OPERATIONS.status().getDescription()
                            + ": it has "
                            + ranges
                            + " compares and operations with a range_end, including nested ones,"
                            + " and a keyspace allows "
                            + allowed);
        }
    }

    @Override
    public long jsonValuesMax() {
        return JSON_VALUES_BASE + JSON_VALUES_PER_OPERATION * txnOperationsMax;
    }

    @Override
    public boolean chargesBuffers() {
        return true;
    }

    @Override
    public CallQuota callQuota() {
        return callQuota;
    }

    @Override
    public ResponseCharging newResponseCharging(MemoryBudget budget, int pairBytes) {
        return new PessimisticCharging(budget, pairBytes);
    }

    @Override
    public WatchLimiter newWatchLimiter(Call call, ConnectionBacklog connection, Runnable retry) {
        return memory.isBounded()
                ? new TenantWatchLimiter(call, connection, memory, overcommit, retry)
                : WatchLimiter.UNLIMITED;
    }

    @Override
    public synchronized Runnable reserveSetting(MessageLite request) throws RefusedException {
        long bytes =
                request instanceof AlarmRequest alarm
                                && alarm.getAction() == AlarmRequest.AlarmAction.ACTIVATE
                        ? ALARM_BYTES
                        : auth.growthBytes(request, pendingChanges);
        if (bytes == 0) {
            return () -> {};
        }
        if (exceedsSettingsLimit(bytes)) {
            throw settingsRefusal();
        }
        reservedBytes.addAndGet(bytes);
        pendingChanges++;
        settingsQuota.refresh();
        return () -> release(bytes);
    }

    private synchronized void release(long bytes) {
        reservedBytes.addAndGet(-bytes);
        pendingChanges--;
    }

    private RefusedException settingsRefusal() {
        return refusal(
                "users, roles, alarms and prefix quotas",
                settingsQuota.usedBytes(),
                settingBytesMax(),
                "delete some of them");
    }

    private boolean exceedsSettingsLimit(long moreBytes) {
        return settingsQuota.usedBytes() + moreBytes > settingBytesMax();
    }

    private long settingBytesMax() {
        return Math.min(settingsQuota.limitBytes(), settingsQuota.totalBytes() / SETTINGS_DIVISOR);
    }

    /**
     * Whether one more setting would be refused. The test uses an alarm's charge as the typical
     * size of a setting, since a user takes about as much.
     */
    @Override
    public boolean areSettingsFull() {
        return exceedsSettingsLimit(ALARM_BYTES);
    }

    /**
     * Refuses all puts while prefix quotas fill the settings. Any put may define a prefix quota,
     * and most puts are not decoded, so their keys are unknown here.
     */
    @Override
    public void checkPut() throws RefusedException {
        if (arePutsRefused()) {
            throw settingsRefusal();
        }
    }

    @Override
    public boolean arePutsRefused() {
        return prefixQuotas.heapBytes() > PREFIX_QUOTA_BYTES_TOLERATED
                && exceedsSettingsLimit(/* moreBytes= */ 0);
    }

    @Override
    public void checkLogin() throws RefusedException {
        if (areTokensFull()) {
            tokensQuota.reportShortage();
            throw refusal(
                    "tokens",
                    tokensQuota.usedBytes(),
                    tokensQuota.limitBytes(),
                    "reuse them, and let the others expire");
        }
    }

    @Override
    public boolean areTokensFull() {
        tokensQuota.refresh();
        return tokensQuota.usedBytes() >= tokensQuota.limitBytes();
    }

    static RefusedException refusal(String what, long used, long limit, String remedy) {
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
