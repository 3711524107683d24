package dev.plinth.keyspaces.admin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.keyspaces.catalog.AccessPolicy;
import dev.plinth.keyspaces.catalog.AccessPolicy.Decision;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import dev.plinth.server.state.result.RefusedException;
import java.util.List;
import org.junit.jupiter.api.Test;

class OpeningRulesTest {
    private static Catalog after(Catalog now, Decision... decisions) throws RefusedException {
        return new OpeningRules(now, List.of(decisions), List.of())
                .catalogAfterMainUpdate(Address.NONE);
    }

    @Test
    void refusalOfOlderMembersThatWouldNotLastIsAnError() throws RefusedException {
        assertThatThrownBy(() -> after(Catalog.EMPTY, Decision.REFUSE_OLDER_MEMBERS))
                .hasMessageContaining("can only be refused while");
        Catalog closed = after(Catalog.EMPTY, Decision.ADMIT_LISTED, Decision.REFUSE_OLDER_MEMBERS);
        assertThat(closed.policy().refusesOlderMembers()).isTrue();
    }

    @Test
    void permissionOfOlderMembersThatWouldNotLastNeedsASecondCommand() throws RefusedException {
        assertThatThrownBy(() ->
                        after(Catalog.EMPTY, Decision.ADMIT_LISTED, Decision.ALLOW_OLDER_MEMBERS))
                .hasMessageContaining("second command");
        for (Catalog now : List.of(Catalog.EMPTY, after(Catalog.EMPTY, Decision.ADMIT_LISTED))) {
            assertThat(after(now, Decision.ALLOW_OLDER_MEMBERS).policy().olderMembers())
                    .isEqualTo(AccessPolicy.OlderMembers.ALLOWED);
        }
    }
}
