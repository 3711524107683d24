package dev.plinth.keyspaces.controller;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.plinth.keyspaces.catalog.AccessPolicy;
import dev.plinth.keyspaces.catalog.Address;
import dev.plinth.keyspaces.catalog.Catalog;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.junit.jupiter.api.Test;

/** What the controllers do so that no expiry and no older member widens access. */
class PolicyTest {
    private static final Address BY_NAME = new Address(0, List.of(), List.of("api"));
    private static final AccessPolicy CLOSED =
            new AccessPolicy(
                    AccessPolicy.MainStoreAccess.LISTED, AccessPolicy.OlderMembers.REFUSED);

    private final FakeCluster cluster = new FakeCluster(1, 3);
    private final FakeMember one = cluster.members.getFirst();
    private final FakeMember three = cluster.members.getLast();

    private <T> T await(CompletionStage<T> call) {
        CompletableFuture<T> result = call.toCompletableFuture();
        assertThat(cluster.runUntil(result::isDone, 120)).isTrue();
        cluster.run(0);
        return result.join();
    }

    private long create(String name, Address address) {
        return await(one.control().create(name, address, 0, null)).clusterId();
    }

    private void deleteForGood(long id) {
        await(one.control().delete(id, 0));
        cluster.run(120);
        assertThat(one.files.storedClusterIds()).doesNotContain(id);
    }

    private Catalog catalog() {
        return cluster.truth().catalog();
    }

    private void upgradeThree() {
        three.ignoresPolicy = false;
        three.restart();
        cluster.run(10);
    }

    @Test
    void portsAloneRestrictNothing() {
        create("events", new Address(1, List.of(), List.of()));
        cluster.run(60);
        assertThat(catalog().policy()).isEqualTo(AccessPolicy.NONE);
    }

    @Test
    void mainStoreStaysClosedAfterItsLastTenantAndARestore() throws IOException {
        long id = create("shop", BY_NAME);
        assertThat(catalog().policy()).isEqualTo(CLOSED);
        deleteForGood(id);
        assertThat(catalog().keyspaces()).isEmpty();
        cluster.restoreMain();
        cluster.run(60);
        for (FakeMember each : cluster.members) {
            assertThat(each.store().policy()).isEqualTo(CLOSED);
            assertThat(each.up().controller.idleNanosMax()).isEqualTo(Long.MAX_VALUE);
        }
    }

    @Test
    void lastRecordWithClientNamesStaysUntilAllMembersFollowThePolicy() {
        three.ignoresPolicy = true;
        deleteForGood(create("shop", BY_NAME));
        assertThat(catalog().policy()).isEqualTo(AccessPolicy.NONE);
        assertThat(catalog().access().mainAdmitsOnlyListed()).isTrue();
        assertThat(one.up().state.olderMembers())
                .containsExactly("member 3 (m3) runs Plinth 0.4.0");

        upgradeThree();
        assertThat(catalog().policy()).isEqualTo(CLOSED);
        assertThat(catalog().keyspaces()).isEmpty();
    }

    @Test
    void etcdThatIsAMemberAlreadyIsNotCutOff() {
        three.ignoresPolicy = true;
        create("shop", BY_NAME);
        three.isOld = true;
        three.restart();
        cluster.run(120);
        assertThat(catalog().policy().refusesOlderMembers()).isFalse();

        three.kill();
        cluster.members.remove(three);
        cluster.announce();
        cluster.run(0);
        assertThat(catalog().policy()).isEqualTo(CLOSED);
    }

    @Test
    void restrictionWaitsForTheUpgrade_andAnOperatorsPermissionStays() {
        three.ignoresPolicy = true;
        assertThatThrownBy(() ->
                        await(one.control().changeAccessPolicy(AccessPolicy.Decision.ADMIT_LISTED)))
                .hasMessageContaining("(m3) runs Plinth 0.4.0; upgrade");
        upgradeThree();
        await(one.control().changeAccessPolicy(AccessPolicy.Decision.ADMIT_LISTED));
        assertThat(catalog().policy()).isEqualTo(CLOSED);

        await(one.control().changeAccessPolicy(AccessPolicy.Decision.ALLOW_OLDER_MEMBERS));
        three.restart();
        cluster.run(120);
        assertThat(catalog().policy().olderMembers()).isEqualTo(AccessPolicy.OlderMembers.ALLOWED);
    }

    @Test
    void decisionThatAMemberWouldMissIsRefused_unlessItChangesNothing() {
        three.ignoresPolicy = true;
        create("shop", BY_NAME);
        assertThatThrownBy(() ->
                        await(
                                one.control()
                                        .changeAccessPolicy(
                                                AccessPolicy.Decision.ALLOW_OLDER_MEMBERS)))
                .hasMessageContaining("(m3) runs Plinth 0.4.0; upgrade");
        assertThat(catalog().policy()).isEqualTo(AccessPolicy.NONE);

        upgradeThree();
        three.kill();
        for (int i = 0; i < 2; i++) {
            await(one.control().changeAccessPolicy(AccessPolicy.Decision.ALLOW_OLDER_MEMBERS));
            assertThat(one.store().refusesOlderMembers()).isFalse();
        }
    }

    @Test
    void memberThatHasRunAnOlderReleaseRefusesNobodyUntilAllAreUpgradedAgain() {
        create("shop", BY_NAME);
        assertThat(one.store().refusesOlderMembers()).isTrue();
        three.ignoresPolicy = true;
        one.store().suspendRefusalOfOlderMembers();
        cluster.announce();
        cluster.run(120);
        assertThat(one.store().refusesOlderMembers()).isFalse();
        assertThat(one.up().state.olderMembers())
                .containsExactly("member 3 (m3) runs Plinth 0.4.0");

        upgradeThree();
        assertThat(one.store().refusesOlderMembers()).isTrue();
        assertThat(one.up().state.olderMembers()).isEmpty();
        cluster.run(60);
        assertThat(one.up().controller.idleNanosMax()).isEqualTo(Long.MAX_VALUE);
    }

    @Test
    void clientOfAnExpiredKeyspaceDoesNotMoveToItsOtherOne_untilThatLosesItsPort() {
        Address events = new Address(1, List.of(), List.of("api"));
        long shop = create("shop", BY_NAME);
        create("events", events);
        deleteForGood(shop);
        assertThat(catalog().byClusterId(shop)).isNotNull();

        await(one.control().update("events", events, BY_NAME, 0));
        cluster.run(10);
        assertThat(catalog().byClusterId(shop)).isNull();
    }
}
