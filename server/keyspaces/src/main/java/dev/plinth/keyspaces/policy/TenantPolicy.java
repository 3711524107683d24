package dev.plinth.keyspaces.policy;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.keyspaces.memory.OvercommitPool;
import dev.plinth.mvcc.quota.NamespaceQuotas;
import dev.plinth.server.clients.budget.ConnectionBacklog;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.clients.context.ServiceLimits;
import dev.plinth.server.clients.policy.CallQuota;
import dev.plinth.server.clients.policy.ClientPolicy;
import dev.plinth.server.clients.policy.ResponseCharging;
import dev.plinth.server.clients.policy.SettingsLimit;
import dev.plinth.server.clients.policy.TxnRangeLimit;
import dev.plinth.server.clients.policy.WatchLimiter;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.memory.StoreQuotas;
import dev.plinth.server.memory.StoreQuotas.Kind;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.result.RefusedException;

/**
 * The limits for the clients of a keyspace, which keep one tenant from exhausting what all stores
 * share. <em>Settings</em> are its users, roles, alarms and prefix quotas, which stay in the heap.
 * Any thread may use it.
 */
public final class TenantPolicy implements ClientPolicy {
    /**
     * One keyspace gets at most an eighth of the memory for settings. That memory is never freed by
     * itself, so a few keyspaces must not get all of it.
     */
    private static final int SETTINGS_DIVISOR = 8;

    /**
     * While its prefix quotas take at most this much memory, a keyspace accepts puts even if its
     * settings are full.
     */
    private static final long PREFIX_QUOTA_BYTES_TOLERATED = 64 << 10;

    private final SettingsLimit settings;
    private final NamespaceQuotas prefixQuotas;
    private final MemoryQuota settingsQuota;
    private final MemoryQuota tokensQuota;
    private final TenantCallQuota callQuota;
    private final MemoryBudget memory;
    private final TxnRangeLimit txnRanges;
    private final OvercommitPool.Account overcommit;

    public TenantPolicy(
            AuthStore auth,
            AlarmStore alarms,
            NamespaceQuotas prefixQuotas,
            MemoryBudget memory,
            ServiceLimits limits,
            OvercommitPool.Account overcommit) {

        this.prefixQuotas = prefixQuotas;
        this.memory = memory;
        this.txnRanges = new TxnRangeLimit(limits.txnOperationsMax());
        this.overcommit = overcommit;
        StoreQuotas quotas = memory.quotas();
        MemoryQuota quota = quotas.of(Kind.SETTINGS);
        settings =
                new SettingsLimit(
                        auth,
                        alarms,
                        prefixQuotas::heapBytes,
                        () -> Math.min(quota.limitBytes(), quota.totalBytes() / SETTINGS_DIVISOR),
                        "this keyspace");
        settingsQuota = quota.setUsageSource(settings::usedBytes);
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
        txnRanges.check(txn);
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
    public Runnable reserveSetting(MessageLite request) throws RefusedException {
        Runnable release = settings.reserve(request);
        settingsQuota.refresh();
        return release;
    }

    /** Refuses many quotas in one transaction. For a few, {@link #checkPut} is enough. */
    @Override
    public Runnable reservePrefixQuotas(long bytes) throws RefusedException {
        return bytes > PREFIX_QUOTA_BYTES_TOLERATED ? settings.reserve(bytes) : () -> {};
    }

    @Override
    public boolean areSettingsFull() {
        return settings.isFull();
    }

    /**
     * Refuses all puts while prefix quotas fill the settings. Any put may define a prefix quota,
     * and most puts are not decoded, so their keys are unknown here.
     */
    @Override
    public void checkPut() throws RefusedException {
        if (arePutsRefused()) {
            throw settings.refusal(/* moreBytes= */ 0);
        }
    }

    @Override
    public boolean arePutsRefused() {
        return prefixQuotas.heapBytes() > PREFIX_QUOTA_BYTES_TOLERATED
                && settings.isExceededBy(/* moreBytes= */ 0);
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
        return SettingsLimit.refusal(what + " of this keyspace", used, limit, remedy);
    }
}
