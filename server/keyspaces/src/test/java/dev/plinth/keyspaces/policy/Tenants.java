package dev.plinth.keyspaces.policy;

import dev.plinth.keyspaces.memory.OvercommitPool;
import dev.plinth.server.clients.api.ServiceSurroundings;
import dev.plinth.server.clients.call.MemberState;
import dev.plinth.server.clients.context.ServiceContext;
import dev.plinth.server.memory.StoreQuotas.Kind;

/** Gives the services of a test the policy of a keyspace, with room for any number of calls. */
final class Tenants {
    private Tenants() {}

    /** The keyspace may borrow any amount. */
    static void limit(ServiceSurroundings around) {
        limit(around, new OvercommitPool(Long.MAX_VALUE, _ -> {}).open(() -> {}));
    }

    static void limit(ServiceSurroundings around, OvercommitPool.Account overcommit) {
        ServiceContext context = around.context;
        MemberState state = context.state();
        context.memory().quotas().of(Kind.CALLS).setTotalSource(() -> Integer.MAX_VALUE);
        around.usePolicy(
                new TenantPolicy(
                        state.auth(),
                        state.alarms(),
                        around.store.quotas(),
                        context.memory(),
                        context.limits(),
                        overcommit));
    }
}
