package dev.plinth.keyspaces.catalog;

import static java.util.Objects.requireNonNull;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import dev.plinth.keyspaces.catalog.Keyspace.State;
import dev.plinth.keyspaces.controller.ControllerEvents;
import dev.plinth.server.state.cluster.ClusterMember;
import dev.plinth.server.state.cluster.ClusterView;
import dev.plinth.server.state.result.RefusedException;
import java.io.IOException;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class CatalogStoreTest {
    private static final long HOME = 77;
    private static final Address SHOP = new Address(2479, List.of("shop.db"), List.of("api"));
    private static final CatalogChange DELETE = new CatalogChange.Delete(10, 100, false);
    private static final CatalogChange UNDELETE = new CatalogChange.Undelete(10);

    private final TreeMap<Long, ClusterMember> members = new TreeMap<>();
    private final MemoryRows rows = new MemoryRows(Map.of());
    private final CatalogStore store = store(rows, HOME);

    CatalogStoreTest() {
        for (long id = 1; id <= 4; id++) {
            members.put(id, new ClusterMember(id, "m" + id, List.of(), List.of(), id == 4));
        }
    }

    private CatalogStore store(CatalogRows from, long home) {
        return new CatalogStore(
                from,
                home,
                () -> new ClusterView(members, Set.of(), null, null),
                new ControllerEvents());
    }

    @AfterEach
    void rowsHaveTheWholeCatalog() throws IOException {
        CatalogStore again = store(rows, HOME);
        again.load();
        assertEquals(store.catalog(), again.catalog());
        assertEquals(store.serial(), again.serial());
    }

    private void apply(CatalogChange... changes) throws RefusedException {
        for (CatalogChange change : changes) {
            store.apply(store.encode(change));
        }
    }

    private void refused(String reason, CatalogChange change) {
        Catalog before = store.catalog();
        String message =
                String.valueOf(
                        assertThrows(RefusedException.class, () -> apply(change)).getMessage());
        assertTrue(message.contains(reason), message);
        assertSame(before, store.catalog());
    }

    private static CatalogChange create(String name, long id, Address address) {
        return new CatalogChange.Create(name, id, address, 0, 1, 0, 0);
    }

    private void active(String name, long id, Address address) throws RefusedException {
        apply(create(name, id, address), new CatalogChange.Activate(id, 0));
    }

    private Keyspace get(long id) {
        return requireNonNull(store.get(id));
    }

    private static Address clients(String... names) {
        return new Address(0, List.of(), List.of(names));
    }

    private static Address servers(String... names) {
        return new Address(0, List.of(names), List.of());
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "Shop", "a.b", "..", "a/b", "-a", "a-", "a b", "a\n", "ü"})
    void nameMustBeALabel(String name) {
        refused("is no name", create(name, 10, Address.NONE));
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "Shop.db", "*.db", "db.", "a..b", "10.0.0.1", "::1", "db:2379"})
    void serverNameMustBeAHostName(String name) {
        refused("is no server name", create("shop", 10, servers(name)));
    }

    @Test
    void namesPortsAndServerNamesHaveOneOwner() throws RefusedException {
        active("shop", 10, SHOP);
        apply(new CatalogChange.Update("main", Address.NONE, servers("db"), 0));
        refused("own store", create("main", 11, Address.NONE));
        refused("exists already", create("shop", 11, Address.NONE));
        refused("is taken", create("other", 10, Address.NONE));
        refused(
                "port 2479 belongs to \"shop\"",
                create("b", 11, new Address(2479, List.of(), List.of())));
        refused("belongs to \"shop\"", create("b", 11, servers("shop.db")));
        refused("belongs to \"main\"", create("b", 11, servers("db")));
        refused(
                "belongs to \"shop\"",
                new CatalogChange.Update("main", servers("db"), servers("shop.db"), 0));
        refused(
                "changed meanwhile",
                new CatalogChange.Update("shop", Address.NONE, Address.NONE, 0));
    }

    @Test
    void clientNameIsSharedOnlyIfTheClientCanChoose() throws RefusedException {
        active("shop", 10, SHOP);
        active("events", 11, clients("api"));
        refused("already leads to \"events\"", create("leases", 12, clients("x", "api")));
        refused(
                "already leads to \"events\"",
                new CatalogChange.Update("shop", SHOP, clients("api"), 0));
    }

    @Test
    void limitLeavesRoomForARestore_andAChangeWritesTwoRows() throws RefusedException {
        for (int i = 1; i <= Catalog.KEYSPACES_MAX; i++) {
            apply(create("k" + i, i, Address.NONE));
        }
        refused("1000 keyspaces, which is the limit", create("more", 5000, Address.NONE));
        int before = rows.writes;
        apply(new CatalogChange.Activate(1, 0));
        assertEquals(before + 2, rows.writes);
        apply(new CatalogChange.Create("k1", 5000, Address.NONE, 0, 1, 1, 0));
    }

    @Test
    void deletedKeyspacesCountUpToALimit() throws RefusedException {
        for (int id = 1; id <= 3000; id++) {
            active("k", id, Address.NONE);
            apply(new CatalogChange.Delete(id, 100, false));
        }
        refused("3000 keyspaces including the deleted ones", create("k", 5000, Address.NONE));
    }

    @Test
    void assignmentsOnlyMoveForward() throws RefusedException {
        long second = ReplicaIds.next(2);
        apply(
                create("shop", 10, SHOP),
                new CatalogChange.Assign(10, 2, 2),
                new CatalogChange.Assign(10, 2, second));
        refused("not the latest", new CatalogChange.Assign(10, 2, 2));
        refused("not the latest", new CatalogChange.Assign(10, 3, second));
        refused("no member", new CatalogChange.Assign(10, 9, 9));
        apply(new CatalogChange.Leave(3, true), create("shop", 10, SHOP));
        refused("is leaving", new CatalogChange.Assign(10, 3, 3));
        refused("a learner", new CatalogChange.Create("b", 11, Address.NONE, 0, 4, 0, 0));
        assertEquals(Map.of(1L, 1L, 2L, second), get(10).assignments());
    }

    @Test
    void restoreTakesOverWhenItIsActive() throws RefusedException {
        active("shop", 10, SHOP);
        apply(new CatalogChange.Create("shop", 11, Address.NONE, 0, 2, 10, 500));
        refused("has not ended", new CatalogChange.Create("shop", 12, Address.NONE, 0, 2, 10, 500));
        apply(new CatalogChange.Update("shop", SHOP, servers("shop.db"), 9));
        assertEquals(get(10), store.catalog().byName("shop"));
        apply(new CatalogChange.Activate(11, 1000), new CatalogChange.Activate(11, 2000));
        assertEquals(get(11), store.catalog().byName("shop"));
        assertEquals(
                List.of(servers("shop.db"), 9L), List.of(get(11).address(), get(11).quotaBytes()));
        assertEquals(
                List.of(State.DELETED, 1500L), List.of(get(10).state(), get(10).keepUntilMillis()));
        refused("has ended", new CatalogChange.Delete(11, 1, true));
        refused("exists already", new CatalogChange.Undelete(10));
    }

    @Test
    void recordStaysUntilEachMemberHasDeletedItsFiles() throws RefusedException {
        active("shop", 10, SHOP);
        apply(new CatalogChange.Delete(10, 100, false), new CatalogChange.Undelete(10));
        refused("keeps its files", new CatalogChange.Expire(10, 100));
        apply(new CatalogChange.Delete(10, 200, false));
        refused("keeps its files", new CatalogChange.Expire(10, 100));
        refused("keeps its files", new CatalogChange.FilesDeleted(10, 1));
        apply(new CatalogChange.Expire(10, 200), new CatalogChange.Delete(10, 900, false));
        refused("has passed", new CatalogChange.Undelete(10));
        apply(new CatalogChange.FilesDeleted(10, 1), new CatalogChange.FilesDeleted(10, 2));
        members.remove(4L);
        assertTrue(get(10).isExpired());
        apply(new CatalogChange.FilesDeleted(10, 3));
        assertNull(store.get(10));
        assertEquals(
                new Address(0, List.of("shop.db"), List.of("api")), store.catalog().retiredNames());
        active("again", 11, servers("shop.db"));
        assertEquals(clients("api"), store.catalog().retiredNames());
    }

    @Test
    void undeleteNeedsMostOfItsMembers() throws RefusedException {
        active("shop", 10, SHOP);
        apply(new CatalogChange.Assign(10, 2, 2), new CatalogChange.Delete(10, 100, false));
        members.remove(2L);
        refused("only 1 of the 2 members", new CatalogChange.Undelete(10));
    }

    /** Its group would come back without a majority, and block all removals of members. */
    @Test
    void undeleteDoesNotCountOnLearners() throws RefusedException {
        active("shop", 10, SHOP);
        apply(
                new CatalogChange.Assign(10, 2, 2),
                new CatalogChange.Assign(10, 4, 4),
                new CatalogChange.Delete(10, 100, false));
        members.remove(2L);
        refused("only 1 of the 2 members", new CatalogChange.Undelete(10));
    }

    /** A deleted keyspace does not follow the promotion. */
    @Test
    void undeleteDoesNotCountOnALearnerThatWasPromotedSince() throws RefusedException {
        active("shop", 10, SHOP);
        apply(
                new CatalogChange.Assign(10, 2, 2),
                new CatalogChange.Assign(10, 4, 4),
                new CatalogChange.Delete(10, 100, false));
        members.put(4L, new ClusterMember(4, "m4", List.of(), List.of(), false));
        apply(new CatalogChange.Delete(10, 200, false));
        members.remove(2L);
        refused("only 1 of the 2 members", new CatalogChange.Undelete(10));
    }

    private void activeOn(long... others) throws RefusedException {
        apply(create("shop", 10, SHOP));
        for (long member : others) {
            apply(new CatalogChange.Assign(10, member, member));
        }
        apply(new CatalogChange.Activate(10, 0));
    }

    private void join(long id) {
        members.put(id, new ClusterMember(id, "m" + id, List.of(), List.of(), false));
    }

    @Test
    void undeleteDoesNotCountOnAnAssignmentThatHasNoVoteYet() throws RefusedException {
        activeOn(2, 3);
        apply(DELETE);
        members.remove(1L);
        join(5);
        apply(UNDELETE, new CatalogChange.Assign(10, 5, 5), DELETE, UNDELETE, DELETE);
        members.remove(2L);
        refused("are still in the cluster", UNDELETE);
    }

    @Test
    void undeleteDoesNotCountOnAPromotionThatTheGroupHasMissed() throws RefusedException {
        apply(
                create("shop", 10, SHOP),
                new CatalogChange.Assign(10, 2, 2),
                new CatalogChange.Assign(10, 4, 4));
        apply(new CatalogChange.Activate(10, 0));
        join(4);
        apply(DELETE);
        members.remove(2L);
        refused("only 1 of the 2 members", UNDELETE);
    }

    @Test
    void undeleteDoesNotCountOnAReplicaThatIsBeingRepaired() throws RefusedException {
        activeOn(2, 3);
        apply(new CatalogChange.Assign(10, 3, ReplicaIds.next(3)), DELETE);
        members.remove(2L);
        refused("only 1 of the 3 members", UNDELETE);
    }

    @Test
    void undeleteRemembersVotersThatTheGroupHasNotRemovedYet() throws RefusedException {
        join(4);
        join(5);
        activeOn(2, 3, 4, 5);
        apply(DELETE);
        members.keySet().removeAll(Set.of(1L, 2L));
        join(6);
        apply(UNDELETE, new CatalogChange.Assign(10, 6, 6), DELETE);
        members.remove(3L);
        refused("only 2 of the 5 members", UNDELETE);
    }

    @Test
    void undeleteDoesNotCountOnALeavingMember() throws RefusedException {
        activeOn(2, 3);
        apply(DELETE);
        members.remove(1L);
        apply(new CatalogChange.Leave(2, true));
        refused("only 1 of the 3 members", UNDELETE);
        apply(new CatalogChange.Leave(2, false), UNDELETE);
    }

    @Test
    void undeleteDoesNotCountOnAMemberThatTheGroupMayHaveRemoved() throws RefusedException {
        activeOn(2, 3);
        apply(
                new CatalogChange.Leave(3, true),
                DELETE,
                new CatalogChange.Leave(3, false),
                UNDELETE,
                DELETE);
        members.remove(2L);
        refused("only 1 of the 2 members", UNDELETE);
    }

    @Test
    void withdrawnRemovalNeedsANewConfirmation() throws RefusedException {
        activeOn(2, 3);
        apply(new CatalogChange.Leave(3, true), new CatalogChange.Leave(3, false), DELETE);
        members.remove(2L);
        refused("only 1 of the 2 members", UNDELETE);
    }

    @Test
    void undeleteCountsOnAConfirmedVote() throws RefusedException {
        activeOn(2, 3);
        members.remove(1L);
        join(5);
        apply(
                new CatalogChange.Assign(10, 5, 5),
                new CatalogChange.ConfirmVoter(10, 5, 5),
                new CatalogChange.Assign(10, 5, 5));
        apply(DELETE);
        members.remove(2L);
        refused("has no seat", new CatalogChange.ConfirmVoter(10, 5, 5));
        apply(UNDELETE);
    }

    @Test
    void lateVoteConfirmsNoOtherAssignment() throws RefusedException {
        activeOn(2);
        apply(
                new CatalogChange.Assign(10, 2, ReplicaIds.next(2)),
                new CatalogChange.Assign(10, 3, 3));
        refused("has no seat", new CatalogChange.ConfirmVoter(10, 2, 2));
        apply(new CatalogChange.ConfirmVoter(10, 1, 1));
        assertEquals(Set.of(2L, 3L), get(10).lifecycle().unconfirmed());
    }

    @Test
    void undeleteNeedsNoVotesWhileAllMembersRemain() throws RefusedException {
        activeOn(2);
        apply(new CatalogChange.Assign(10, 2, ReplicaIds.next(2)), DELETE, UNDELETE);
    }

    /** Otherwise, each keyspace without client names would admit that former tenant. */
    @Test
    void nameStaysRetiredWhenTheMainStoreHasHadItToo() throws RefusedException {
        Address shared = new Address(1, List.of(), List.of("during", "after"));
        apply(new CatalogChange.Update("main", Address.NONE, clients("during"), 0));
        active("shop", 10, shared);
        apply(
                new CatalogChange.Update("shop", shared, Address.NONE, 0),
                new CatalogChange.Update("main", clients("during"), clients("after"), 0),
                new CatalogChange.Update("main", clients("after"), Address.NONE, 0));
        assertEquals(clients("after", "during"), store.catalog().retiredNames());
    }

    @Test
    void oldestRetiredNamesAreForgotten() throws RefusedException {
        active("deleted", 11, clients("kept"));
        apply(new CatalogChange.Delete(11, 100, false));
        Address before = clients("first");
        active("shop", 10, before);
        for (int round = 0; round < 43; round++) {
            int from = round * 100;
            Address next =
                    clients(
                            IntStream.range(from, from + 100)
                                    .mapToObj(i -> "c" + i)
                                    .toArray(String[]::new));
            apply(new CatalogChange.Update("shop", before, next, 0));
            before = next;
        }
        List<String> retired = store.catalog().retiredNames().clientNames();
        assertEquals(CatalogContent.RETIRED_MAX + 1, retired.size());
        assertFalse(retired.contains("first"));
        assertTrue(retired.contains("c4199"));
        assertTrue(retired.contains("kept"));
    }

    /** Release 0.4.0 reads a row up to the end of its address. */
    @Test
    void policyFollowsTheNamesOfTheMainStoreInTheirRow() throws RefusedException {
        apply(new CatalogChange.Update("main", Address.NONE, clients("a"), 0));
        assertEquals("010000010161", hex(requireNonNull(rows.all().get("main"))));
        active("shop", 10, SHOP);
        apply(new CatalogChange.Decide(AccessPolicy.Decision.REFUSE_OLDER_MEMBERS));
        assertEquals("0100000101610101", hex(requireNonNull(rows.all().get("main"))));
        assertEquals(
                "[UNDECIDED, LISTED, ALL]",
                List.of(AccessPolicy.MainStoreAccess.values()).toString());
        assertEquals(
                "[UNDECIDED, REFUSED, ALLOWED]",
                List.of(AccessPolicy.OlderMembers.values()).toString());
        assertEquals(
                "[ADMIT_LISTED, ADMIT_ALL, REFUSE_OLDER_MEMBERS, ALLOW_OLDER_MEMBERS]",
                List.of(AccessPolicy.Decision.values()).toString());
    }

    @Test
    void mainStoreOpensOnlyWithoutTenants_andClosesWithTheNextOne() throws RefusedException {
        CatalogChange admitAll = new CatalogChange.Decide(AccessPolicy.Decision.ADMIT_ALL);
        active("shop", 10, SHOP);
        apply(new CatalogChange.Decide(AccessPolicy.Decision.REFUSE_OLDER_MEMBERS));
        refused("as \"shop\" does; first delete", admitAll);
        apply(DELETE, admitAll);
        assertFalse(store.catalog().access().mainAdmitsOnlyListed());
        assertFalse(store.policy().refusesOlderMembers());
        apply(UNDELETE, DELETE);
        assertTrue(store.catalog().access().mainAdmitsOnlyListed());
    }

    @Test
    void anotherClusterFindsOrphans() throws Exception {
        active("shop", 10, SHOP);
        apply(new CatalogChange.Leave(3, true));
        CatalogStore restored = store(new MemoryRows(rows.all()), HOME + 1);
        restored.load();
        assertTrue(requireNonNull(restored.get(10)).isOrphan());
        assertEquals(Set.of(), restored.catalog().leavingMembers());
    }

    @Test
    void changeOfALaterReleaseCountsAsMissed() {
        assertThrows(
                RefusedException.class, () -> store.apply(ByteString.copyFrom(new byte[] {2})));
        assertTrue(store.isBehind());
    }

    @Test
    void unreadableRowIsNamed() {
        CatalogStore broken =
                store(
                        new MemoryRows(
                                Map.of("keyspace/a", ByteString.copyFrom(new byte[] {1, 9}))),
                        HOME);
        String message = String.valueOf(assertThrows(IOException.class, broken::load).getMessage());
        assertTrue(message.contains("plinthCatalog/keyspace/a"), message);
    }

    @Test
    void formatStaysWhatLogsAndDatabasesHave() throws IOException {
        Address address = new Address(7, List.of("s"), List.of("c"));
        Map<String, CatalogChange> changes = new TreeMap<>();
        changes.put(
                "010161020701017301016303040506",
                new CatalogChange.Create("a", 2, address, 3, 4, 5, 6));
        changes.put("02010203", new CatalogChange.Assign(1, 2, 3));
        changes.put("030102", new CatalogChange.Activate(1, 2));
        changes.put(
                "0401610000000701017301016303",
                new CatalogChange.Update("a", Address.NONE, address, 3));
        changes.put("05010201", new CatalogChange.Delete(1, 2, true));
        changes.put("06ffffffffffffffffff01", new CatalogChange.Undelete(-1));
        changes.put("070102", new CatalogChange.Expire(1, 2));
        changes.put("080102", new CatalogChange.FilesDeleted(1, 2));
        changes.put("090101", new CatalogChange.Leave(1, true));
        changes.put("0c0102", new CatalogChange.ConfirmRoutes(1, 2));
        changes.put("0d010203", new CatalogChange.ConfirmVoter(1, 2, 3));
        changes.put("0a01", new CatalogChange.Compare(CatalogChange.WantedReply.COMPARISON));
        changes.put("0a0002", new CatalogChange.Decide(AccessPolicy.Decision.REFUSE_OLDER_MEMBERS));
        changes.put("0a02", new CatalogChange.Compare(CatalogChange.WantedReply.COPY));
        changes.put(
                "0b01016b017600",
                new CatalogChange.Copy(Map.of("k", ByteString.copyFromUtf8("v")), false));
        for (Map.Entry<String, CatalogChange> each : changes.entrySet()) {
            CatalogEncoding.LoggedChange stamped =
                    new CatalogEncoding.LoggedChange(9, each.getValue());
            assertEquals("0109" + each.getKey(), hex(CatalogEncoding.encode(stamped)));
            assertEquals(stamped, CatalogEncoding.decode(CatalogEncoding.encode(stamped)));
        }
        Keyspace keyspace = new Keyspace("a", 2, State.DELETED, address, 3, 4, Map.of(4L, 5L), 6);
        assertEquals(
                "010161020207010173010163030401040506010008",
                hex(CatalogEncoding.encode(keyspace, 8)));
        assertEquals(
                "010161020207010173010163030401040506010008010002",
                hex(
                        CatalogEncoding.encode(
                                keyspace.withLifecycle(false, Set.of(1L))
                                        .withUnconfirmed(Set.of(2L)),
                                8)));
        assertEquals(List.of(State.CREATING, State.ACTIVE, State.DELETED), List.of(State.values()));
    }

    private static String hex(ByteString bytes) {
        return HexFormat.of().formatHex(bytes.toByteArray());
    }

    @Test
    void namesOfAKeyspaceHaveALimit() throws RefusedException {
        String half = "a".repeat(511);
        refused("have 1025 bytes", create("shop", 10, clients(half + "1", half + "22")));
        apply(create("shop", 10, clients(half + "1", half + "2")));
    }
}
