package dev.plinth.keyspaces.policy;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.clients.policy.CallQuota;
import dev.plinth.server.memory.MemoryQuota;
import dev.plinth.server.state.result.RefusedException;
import org.junit.jupiter.api.Test;

final class TenantCallQuotaTest {
    private static final long CALL_BYTES = 8 << 10;

    private final MemoryQuota memory = MemoryQuota.of(1600 * CALL_BYTES);
    private final CallQuota users = new TenantCallQuota(memory);
    private final CallQuota anonymous = users.withoutLogin(/* isLogin= */ false);

    /** Charges calls until one is refused, and returns how many have fitted. */
    private static int fill(CallQuota quota) {
        for (int calls = 0; ; calls++) {
            try {
                quota.charge(CALL_BYTES, /* isExempt= */ false);
            } catch (RefusedException _) {
                return calls;
            }
        }
    }

    @Test
    void callsWithoutALoginLeaveTheRestToUsers() {
        assertThat(fill(anonymous)).isEqualTo(100);
        assertThat(fill(users.withoutLogin(/* isLogin= */ true))).isZero();
        assertThat(fill(users)).isEqualTo(1300);

        anonymous.release(100 * CALL_BYTES);
        assertThat(memory.usedBytes()).isEqualTo(1300 * CALL_BYTES);
        assertThat(fill(anonymous)).isEqualTo(100);
    }

    @Test
    void callsWithoutALoginDoNotExceedAQuotaThatUsersHaveFilled() {
        assertThat(fill(users)).isEqualTo(1400);
        assertThat(fill(anonymous)).isZero();
    }

    @Test
    void reservesCountAsMemoryThatOtherKeyspacesCannotGet() {
        for (boolean isLogin : new boolean[] {false, true}) {
            var reserve = users.withoutLogin(isLogin).reservedCapacity();
            var slot = reserve.tryTakeSlot(CALL_BYTES, () -> {});
            assertThat(memory.usedBytes()).isEqualTo(CALL_BYTES);
            reserve.release(requireNonNull(slot));
            assertThat(memory.usedBytes()).isZero();
        }
    }

    @Test
    void loginsAndHealthChecksDoNotShareTheirReserve() {
        assertThat(anonymous.reservedCapacity()).isSameAs(users.reservedCapacity());
        assertThat(users.withoutLogin(/* isLogin= */ true).reservedCapacity())
                .isNotSameAs(users.reservedCapacity());
    }
}
