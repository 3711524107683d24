package dev.plinth.keyspaces.membership;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.clients.encoding.ErrorMapping;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.RefusedException;
import io.grpc.Status;
import java.util.concurrent.CompletionStage;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Clients take the code Unknown to mean that the change may have happened. */
class RefusalCodesTest {
    private final ModelCluster world = new ModelCluster(1, 3);

    @BeforeEach
    void begin() {
        world.found(1);
        world.pass(3);
    }

    private Status status(CompletionStage<?> check) {
        world.pass(4);
        return ErrorMapping.status(RefusedException.of(check.toCompletableFuture().exceptionNow()));
    }

    @Test
    void newVoterFailsAPrecondition() {
        Status status = status(world.member(1).preconditions().checkNewVoter());
        assertThat(status.getCode()).isEqualTo(Status.Code.FAILED_PRECONDITION);
        assertThat(status.getDescription()).contains("add it with --learner");
    }

    @Test
    void earlyPromotionHasEtcdsCodeAndTextAndAReason() {
        world.add(true).isEtcd = true;
        world.pass(1);
        Status status = status(world.member(1).preconditions().checkPromotion(4));
        assertThat(status.getCode()).isEqualTo(Status.Code.FAILED_PRECONDITION);
        assertThat(status.getDescription())
                .startsWith(EtcdError.LEARNER_NOT_READY.text() + ": member m4 reports no");
    }

    @Test
    void removalThatHasNotBegunFailsAPrecondition() {
        world.member(2).troubled.add(1L);
        Status status = status(world.member(1).remove(3));
        assertThat(status.getCode()).isEqualTo(Status.Code.FAILED_PRECONDITION);
        assertThat(status.getDescription())
                .startsWith("etcdserver: plinth: cannot remove member m3: too few replicas");
    }

    @Test
    void promotionRefusedByTheMainStoreHasOnlyEtcdsText() {
        assertThat(ErrorMapping.text(RefusedException.of(EtcdError.LEARNER_NOT_READY)))
                .isEqualTo(EtcdError.LEARNER_NOT_READY.text());
    }
}
