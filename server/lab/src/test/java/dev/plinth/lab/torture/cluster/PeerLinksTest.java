package dev.plinth.lab.torture.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class PeerLinksTest {
    private static final long SECOND = 1_000_000_000;
    private static final Slowdown FAR = new Slowdown(Duration.ofSeconds(2), 4_000);
    private static final Slowdown NARROW = new Slowdown(Duration.ofSeconds(1), 1_000);

    private final PeerLinks network = new PeerLinks();

    PeerLinksTest() {
        network.registerName("a1", "m1");
    }

    @Test
    void aSlowMemberSlowsOnlyItsOwnLinksInBothDirections() {
        network.addSlowdown(Set.of("m2"), FAR);
        assertThat(network.delayNanos("a1", "m2", false)).isEqualTo(2 * SECOND);
        assertThat(network.delayNanos("a1", "m2", true)).isEqualTo(2 * SECOND);
        assertThat(network.delayNanos("a1", "m3", false)).isZero();
        assertThat(network.isLimited("a1", "m3", false)).isFalse();
    }

    @Test
    void bytesQueueBehindEarlierOnesOfTheSameDirection() {
        network.addSlowdown(Set.of("m2"), NARROW);
        assertThat(network.reserveBandwidth("a1", "m2", false, 3_000, 0)).isEqualTo(3 * SECOND);
        assertThat(network.reserveBandwidth("a1", "m2", false, 1_000, SECOND))
                .isEqualTo(3 * SECOND);
        assertThat(network.reserveBandwidth("a1", "m2", true, 1_000, SECOND)).isEqualTo(SECOND);
        assertThat(network.reserveBandwidth("a1", "m2", false, 1_000, 60 * SECOND))
                .isEqualTo(SECOND);
    }

    @Test
    void overlappingFaultsEndOneByOne() {
        network.addSlowdown(Set.of("m2"), FAR);
        network.addSlowdown(Set.of("m1", "m2", "m3"), NARROW);
        assertThat(network.delayNanos("a1", "m2", false)).isEqualTo(2 * SECOND);
        assertThat(network.reserveBandwidth("a1", "m2", false, 1_000, 0)).isEqualTo(SECOND);
        network.removeSlowdown(Set.of("m2"), FAR);
        assertThat(network.delayNanos("a1", "m2", false)).isEqualTo(SECOND);
        network.removeSlowdown(Set.of("m1", "m2", "m3"), NARROW);
        assertThat(network.isLimited("a1", "m2", false)).isFalse();
    }

    @Test
    void aLinkStaysCutUntilEachCutIsHealed() {
        network.cut("m1", "m2");
        network.cut("m1", "m2");
        network.heal("m1", "m2");
        assertThat(isCut(/* isBack= */ false)).isTrue();
        network.heal("m1", "m2");
        assertThat(isCut(/* isBack= */ false)).isFalse();
    }

    @Test
    void healingAOneWayPartitionLeavesAnOverlappingOneWhole() {
        List<String> members = List.of("m1", "m2", "m3");
        Runnable healFirst = network.partition("m1", members, /* isOneWay= */ true);
        Runnable healSecond = network.partition("m2", members, /* isOneWay= */ false);
        healFirst.run();
        assertThat(isCut(/* isBack= */ false)).isTrue();
        assertThat(isCut(/* isBack= */ true)).isTrue();
        healSecond.run();
        assertThat(isCut(/* isBack= */ false)).isFalse();
        assertThat(isCut(/* isBack= */ true)).isFalse();
    }

    /** Whether data between m1 and m2 has to wait. The interrupt ends such a wait at once. */
    private boolean isCut(boolean isBack) {
        Thread.currentThread().interrupt();
        try {
            network.awaitOpen("a1", "m2", isBack);
            return false;
        } catch (InterruptedException _) {
            return true;
        } finally {
            var _ = Thread.interrupted();
        }
    }
}
