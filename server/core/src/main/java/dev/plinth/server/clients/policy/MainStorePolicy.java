package dev.plinth.server.clients.policy;

import com.google.protobuf.MessageLite;
import dev.plinth.api.etcdserverpb.TxnRequest;
import dev.plinth.mvcc.quota.NamespaceQuotas;
import dev.plinth.server.clients.budget.ConnectionBacklog;
import dev.plinth.server.clients.budget.MemoryBudget;
import dev.plinth.server.memory.MemoryPlan;
import dev.plinth.server.rpc.Call;
import dev.plinth.server.state.apply.AlarmStore;
import dev.plinth.server.state.auth.AuthStore;
import dev.plinth.server.state.result.RefusedException;

/**
 * The main store's limits for what stays in the heap: its settings and its simple tokens. They only
 * keep the member alive, so they never refuse a put of an ordinary key. It also limits the ranges
 * of a transaction, and unread events.
 */
public final class MainStorePolicy implements ClientPolicy {
    /**
     * A prefix quota counts this many times. Each has four series in the metrics, and their page is
     * built in memory.
     */
    private static final int PREFIX_QUOTA_WEIGHT = 8;

    private static final String OWNER = "the cluster";

    private final AuthStore auth;
    private final SettingsLimit settings;
    private final MemoryBudget memory;
    private final TxnRangeLimit txnRanges;
    private final MainWatchLimits watches;
    private final long settingBytesMax;
    private final long tokenBytesMax;

    public MainStorePolicy(
            AuthStore auth,
            AlarmStore alarms,
            NamespaceQuotas prefixQuotas,
            MemoryPlan plan,
            MemoryBudget memory,
            int txnOperationsMax) {
        this.txnRanges = new TxnRangeLimit(txnOperationsMax);
        this.watches = new MainWatchLimits(memory);
        this.auth = auth;
        this.memory = memory;
        this.settingBytesMax = plan.settingBytes();
        this.settings =
                new SettingsLimit(
                        auth,
                        alarms,
                        () -> PREFIX_QUOTA_WEIGHT * prefixQuotas.heapBytes(),
                        this::settingBytesLimit,
                        OWNER);
        this.tokenBytesMax = plan.tokenBytes();
        // More than the limits may have been stored earlier. That must not stop watchers or leases.
        memory.lasting()
                .countSettingsAndTokens(() ->
                        Math.min(settings.usedBytes(), settingBytesMax)
                                + Math.min(auth.tokens().heapBytes(), tokenBytesMax));
    }

    private long settingBytesLimit() {
        return Math.clamp(
                settings.usedBytes() + memory.lasting().roomForLeasesAndSettings(),
                0,
                settingBytesMax);
    }

    private long tokenBytesLimit() {
        return Math.clamp(
                auth.tokens().heapBytes() + memory.lasting().roomForTokens(), 0, tokenBytesMax);
    }

    @Override
    public void checkTxn(TxnRequest txn) throws RefusedException {
        txnRanges.check(txn);
    }

    @Override
    public WatchLimiter newWatchLimiter(Call call, ConnectionBacklog connection, Runnable retry) {
        return watches.newLimiter(call, connection, /* isJson= */ call.isLocal(), retry);
    }

    @Override
    public Runnable reserveSetting(MessageLite request) throws RefusedException {
        return settings.reserve(request);
    }

    @Override
    public Runnable reservePrefixQuotas(long bytes) throws RefusedException {
        return settings.reserve(PREFIX_QUOTA_WEIGHT * bytes);
    }

    @Override
    public boolean areSettingsFull() {
        return settings.isFull();
    }

    @Override
    public void checkLogin() throws RefusedException {
        if (areTokensFull()) {
            throw SettingsLimit.refusal(
                    "tokens of " + OWNER,
                    auth.tokens().heapBytes(),
                    tokenBytesLimit(),
                    "reuse them, and let the others expire");
        }
    }

    @Override
    public boolean areTokensFull() {
        return auth.tokens().heapBytes() >= tokenBytesLimit();
    }
}
