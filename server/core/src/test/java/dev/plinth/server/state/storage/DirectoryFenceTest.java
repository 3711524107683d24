package dev.plinth.server.state.storage;

import static dev.plinth.server.state.storage.DirectoryFence.Reason.PREFIX_QUOTAS;
import static dev.plinth.server.state.storage.DirectoryFence.Reason.TENANTS;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.testing.QuietLog;
import dev.plinth.walio.io.MemoryDisk;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class DirectoryFenceTest {
    private final MarkFile mark = new MarkFile(new MemoryDisk(), Path.of("/"), DataDir.PROXY);

    private DirectoryFence start() {
        return new DirectoryFence(mark, Runnable::run, QuietLog.create());
    }

    @Test
    void fileForQuotasIsNotTakenForOneOfTenants() {
        start().keepWhile(PREFIX_QUOTAS, () -> true);

        DirectoryFence next = start();
        assertThat(next.hadAtStart(PREFIX_QUOTAS)).isTrue();
        assertThat(next.hadAtStart(TENANTS)).isFalse();
    }

    @Test
    void fileStaysUntilBothReasonsHaveEnded() throws IOException {
        DirectoryFence first = start();
        first.keepWhile(TENANTS, () -> true);
        first.keepWhile(PREFIX_QUOTAS, () -> true);

        DirectoryFence next = start();
        assertThat(next.hadAtStart(PREFIX_QUOTAS)).isTrue();
        next.keepWhile(PREFIX_QUOTAS, () -> false);
        assertThat(mark.text()).contains("tenants").doesNotContain("quotas");
        next.keepWhile(TENANTS, () -> false);
        assertThat(mark.isSet()).isFalse();
    }

    @Test
    void fileWithAnyOtherTextIsOneOfTenants() throws IOException {
        mark.set("");
        DirectoryFence fence = start();
        fence.keepWhile(PREFIX_QUOTAS, () -> false);
        assertThat(fence.hadAtStart(TENANTS)).isTrue();
        assertThat(mark.isSet()).isTrue();
    }
}
