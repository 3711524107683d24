package dev.plinth.keyspaces.memory;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

final class OvercommitPoolTest {
    private final ArrayDeque<Runnable> timer = new ArrayDeque<>();
    private final OvercommitPool overcommit = new OvercommitPool(10, timer::add);
    private final List<String> told = new ArrayList<>();
    private final Tenant a = new Tenant("a");
    private final Tenant b = new Tenant("b");
    private final Tenant c = new Tenant("c");

    private final class Tenant {
        final OvercommitPool.Account account;
        final Runnable waiter;

        Tenant(String name) {
            account = overcommit.open(() -> told.add("cut " + name));
            waiter = () -> told.add("call " + name);
        }

        OvercommitPool.@Nullable Loan ask(long bytes) {
            return account.tryBorrow(bytes, waiter);
        }
    }

    private void pass(int seconds) {
        for (int i = 0; i < seconds && !timer.isEmpty(); i++) {
            timer.remove().run();
        }
    }

    @Test
    void smallLoansDoNotPassALargeOne() {
        OvercommitPool.Loan first = requireNonNull(a.ask(1));
        assertThat(b.ask(100)).isNull();
        assertThat(a.ask(1)).isNull();
        first.repay();
        assertThat(told).containsExactly("call b");
        assertThat(a.ask(1)).isNull();
        requireNonNull(b.ask(100)).repay();
        assertThat(a.ask(1)).isNotNull();
    }

    @Test
    void loanIsTakenBackOnlyWhileAnotherWaits() {
        assertThat(a.ask(10)).isNotNull();
        assertThat(timer).isEmpty();
        assertThat(b.ask(1)).isNull();
        pass(OvercommitPool.REVIEWS_UNTIL_OVERDUE - 1);
        assertThat(told).isEmpty();
        pass(1);
        assertThat(told).containsExactly("cut a");
        b.account.forget(b.waiter);
        pass(100);
        assertThat(told).hasSize(1);
        assertThat(timer).isEmpty();
    }

    @Test
    void neitherAClosedKeyspaceNorOneThatMissesItsTurnBlocksTheNext() {
        assertThat(a.ask(10)).isNotNull();
        assertThat(b.ask(10)).isNull();
        assertThat(c.ask(10)).isNull();
        a.account.close();
        pass(OvercommitPool.REVIEWS_UNTIL_TURN_EXPIRES);
        assertThat(told).containsExactly("call b", "call c");
        assertThat(c.ask(10)).isNotNull();
    }
}
