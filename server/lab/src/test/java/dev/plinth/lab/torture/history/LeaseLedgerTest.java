package dev.plinth.lab.torture.history;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class LeaseLedgerTest {
    private static final long SECOND = 1_000_000_000L;
    private static final long LEASE = 7;

    private final Violations violations = new Violations();
    private final ChangeLog log = new ChangeLog(violations);
    private final LeaseLedger ledger = new LeaseLedger();

    /** The lease is granted until second 3, and another member renews it until second 5. */
    LeaseLedgerTest() {
        ledger.recordGrantOrRenewal(LEASE, "m1", 0, Duration.ofSeconds(3));
        log.recordRevision("m1", 2, List.of(KeyVersion.absent("k").afterPut(1, 2, LEASE)), 0);
        ledger.recordGrantOrRenewal(LEASE, "m2", 2 * SECOND, Duration.ofSeconds(3));
    }

    private List<Violation> afterDeletionAt(long second) {
        log.recordRevision("m1", 3, List.of(KeyVersion.deletion("k", 3)), second * SECOND);
        ledger.check(log, violations);
        return violations.kept();
    }

    @Test
    void aKeyMayGoWhenTheLastRenewalHasRunOut() {
        assertThat(afterDeletionAt(5)).isEmpty();
    }

    @Test
    void aKeyMustNotGoBefore() {
        assertThat(afterDeletionAt(4))
                .singleElement()
                .asString()
                .contains("gone at 4.000 s", "m2 had promised it until 5.000 s");
    }

    @Test
    void aMemberMustNotDenyALeaseThatShouldLive() {
        ledger.recordGone(LEASE, 4 * SECOND);
        assertThat(afterDeletionAt(9)).hasSize(1);
    }

    @Test
    void aRevocationExcusesWhatComesAfterIt() {
        ledger.recordRevokeStart(LEASE, 3 * SECOND);
        assertThat(afterDeletionAt(4)).isEmpty();
    }

    @Test
    void aRevocationDoesNotExcuseWhatCameBefore() {
        ledger.recordRevokeStart(LEASE, 4 * SECOND);
        assertThat(afterDeletionAt(3)).hasSize(1);
    }
}
