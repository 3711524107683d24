package dev.plinth.server.state.cluster;

import static dev.plinth.server.config.CompatVersion.V3_5;
import static dev.plinth.server.config.CompatVersion.V3_6;
import static dev.plinth.server.config.CompatVersion.V3_7;
import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.server.config.CompatVersion;
import org.junit.jupiter.api.Test;

class MemberVersionTest {
    private ClusterView view = ClusterView.EMPTY;
    private MemberVersion version = MemberVersion.following(() -> view, null);

    private CompatVersion at(String cluster) {
        view = view.withVersion(cluster);
        return version.current();
    }

    @Test
    void clusterWithoutAVersionGetsTheNewest() {
        assertThat(version.current()).isEqualTo(V3_7);
        version.markCaughtUp();
        assertThat(at("3.0.0")).isEqualTo(V3_7);
        // One of the founders is an older etcd.
        assertThat(at("3.5.0")).isEqualTo(V3_5);
    }

    @Test
    void memberKeepsTheClustersVersionAndFollowsItUp() {
        assertThat(at("3.4.0")).isEqualTo(V3_5);
        version.markCaughtUp();
        assertThat(at("3.5.0")).isEqualTo(V3_5);
        assertThat(at("3.6.0")).isEqualTo(V3_6);
        assertThat(at("3.7.0")).isEqualTo(V3_7);
    }

    @Test
    void joiningMemberEndsWithTheVersionThatItWasToldWhateverItReplays() {
        version = MemberVersion.following(() -> view, "3.6.0");
        assertThat(version.current()).isEqualTo(V3_6);
        assertThat(at("3.5.0")).isEqualTo(V3_6);
        var _ = at("3.7.0");
        assertThat(at("3.6.0")).isEqualTo(V3_6);
    }

    @Test
    void memberThatStartsDuringADowngradeNeitherCompletesItNorBlocksItsCancellation() {
        view = view.withDowngrade("3.6.0");
        assertThat(at("3.6.0")).isEqualTo(V3_7);
        version.markCaughtUp();
        view = view.withDowngrade(null);
        assertThat(version.current()).isEqualTo(V3_7);
    }

    @Test
    void onlyADowngradeThatTheMemberLivesThroughIsRemembered() {
        view = view.withVersion("3.6.0").withDowngrade("3.5.0");
        assertThat(version.versionIfDowngrading()).isNull();
        view = view.withDowngrade(null).withVersion("3.7.0");
        version.markCaughtUp();
        assertThat(version.versionIfDowngrading()).isNull();
        view = view.withDowngrade("3.6.0").withVersion("3.6.0");
        assertThat(version.versionIfDowngrading()).isEqualTo(V3_7);
    }

    @Test
    void downgradeBelowTheOldestVersionDoesNotRaiseIt() {
        assertThat(at("3.5.0")).isEqualTo(V3_5);
        version.markCaughtUp();
        view = view.withDowngrade("3.4.0");
        assertThat(at("3.4.0")).isEqualTo(V3_5);
        assertThat(version.versionIfDowngrading()).isEqualTo(V3_5);
        view = view.withDowngrade(null);
        assertThat(version.current()).isEqualTo(V3_5);
    }

    @Test
    void fixedVersionIsAlsoTheHighest() {
        assertThat(MemberVersion.fixed(V3_6).current()).isEqualTo(V3_6);
        assertThat(MemberVersion.fixed(V3_6).highest()).isEqualTo(V3_6);
        assertThat(version.highest()).isEqualTo(V3_7);
    }
}
