package dev.plinth.walio.io;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Arrays;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class OptionalCallTest {
    private static final int PR_GET_DUMPABLE = 3;

    @ParameterizedTest
    @EnumSource
    void onlyTheCallThatAFilterPunishesIsUnsafe(OptionalCall punished) throws Exception {
        var unsafe =
                new Sandbox()
                        .kill(punished)
                        .run(() ->
                                Arrays.stream(OptionalCall.values())
                                        .filter(call -> !call.testSurvival())
                                        .toList());
        assertThat(unsafe).containsExactly(punished);
        assertThat(CFunction.named("prctl").call(PR_GET_DUMPABLE, 0, 0, 0)).isOne();
    }

    @Test
    void aCallThatFailsIsSafeButNotAllowed() throws Exception {
        Sandbox sandbox = new Sandbox().deny(Sandbox.Call.MINCORE, Errno.EPERM);
        OptionalCall call = OptionalCall.MINCORE;
        assertThat(sandbox.run(() -> call.testSurvival() && !call.isAllowed())).isTrue();
        assertThat(OptionalCall.TIMERFD_CREATE.isAllowed()).isTrue();
    }

    @Test
    void otherProcessorsAreRefused() {
        assertThat(CFunction.isArm("aarch64")).isTrue();
        assertThat(CFunction.isArm("amd64")).isFalse();
        assertThatThrownBy(() -> CFunction.isArm("ppc64le"))
                .hasMessageContainingAll("ppc64le", "x86-64 and arm64");
    }
}
