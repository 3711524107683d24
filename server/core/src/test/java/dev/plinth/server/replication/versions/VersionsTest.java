package dev.plinth.server.replication.versions;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.state.cluster.Versions;
import java.util.List;
import org.junit.jupiter.api.Test;

class VersionsTest {
    @Test
    void roundReturnsTheLowestVersionOfAllMembers() {
        List<String> releases = List.of("3.7.1", "3.6.14", "3.10.0-rc.1");
        assertThat(new MemberVersionPoller.Round(2, 0, releases, true).lowestVersion())
                .isEqualTo("3.6.0");
        assertThat(new MemberVersionPoller.Round(2, 0, releases, false).lowestVersion()).isNull();
        assertThat(new MemberVersionPoller.Round(2, 0, releases, true).allHaveVersion("3.6.0"))
                .isFalse();
        List<String> down = List.of("3.6.0", "3.6.14");
        assertThat(new MemberVersionPoller.Round(2, 0, down, true).allHaveVersion("3.6.0"))
                .isTrue();
        assertThat(new MemberVersionPoller.Round(2, 0, down, false).allHaveVersion("3.6.0"))
                .isFalse();
    }

    @Test
    void recognizesOneMinorVersionBelow() {
        assertThat(Versions.isOneMinorBelow("3.6.0", "3.7.0")).isTrue();
        assertThat(Versions.isOneMinorBelow("3.7.0", "3.7.0")).isFalse();
        assertThat(Versions.isOneMinorBelow("3.5.0", "3.7.0")).isFalse();
        assertThat(Versions.isOneMinorBelow("2.6.0", "3.7.0")).isFalse();
    }

    @Test
    void recognizesReleases() {
        assertThat(Versions.isRelease("3.7.1")).isTrue();
        assertThat(Versions.isRelease("3.7.0-alpha.0")).isTrue();
        assertThat(Versions.isRelease("3.7")).isFalse();
        assertThat(Versions.isRelease("99999999999.1.1")).isFalse();
        assertThat(Versions.toClusterVersion("3.10.4")).isEqualTo("3.10.0");
        assertThat(Versions.majorMinor("3.7.0")).isEqualTo("3.7");
    }
}
