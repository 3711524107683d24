package dev.plinth.server.state.auth;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import com.google.protobuf.ByteString;
import com.google.protobuf.MessageLite;
import dev.plinth.api.authpb.User;
import dev.plinth.api.authpb.UserAddOptions;
import dev.plinth.api.etcdserverpb.AuthRoleAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserAddRequest;
import dev.plinth.api.etcdserverpb.AuthUserGetResponse;
import dev.plinth.api.etcdserverpb.AuthUserListResponse;
import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.BackendOptions;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.pagestore.Database;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.state.result.RefusedException;
import dev.plinth.walio.io.LinuxDisk;
import java.io.IOException;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.HexFormat;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Applies requests of etcd members with names that are not UTF-8. */
final class RawNamesTest {
    private static final HexFormat HEX = HexFormat.of();

    @TempDir private Path folder = Path.of("");

    @SuppressWarnings("NullAway.Init")
    private Backend backend;

    @BeforeEach
    void open() throws IOException {
        backend =
                Backend.open(
                        Database.open(
                                new LinuxDisk(),
                                folder.resolve("db"),
                                Backend.databaseOptions()
                                        .withInitialMapBytes(1 << 20)
                                        .withPopulate(false)),
                        BackendOptions.DEFAULT);
    }

    @AfterEach
    void close() {
        backend.close();
    }

    private AuthApplier applier() {
        Passwords passwords = new Passwords(4, new SecureRandom(), Runnable::run);
        return new AuthApplier(new AuthStore(backend, new NoTokens(), passwords), () -> true);
    }

    private static MessageLite apply(AuthApplier applier, int field, String hex) throws Exception {
        return applier.apply(field, ByteString.copyFrom(HEX.parseHex(hex)), Caller.NOBODY, 1);
    }

    @Test
    void usersAndRolesKeepTheBytesOfTheirNames() throws Exception {
        AuthApplier applier = applier();
        backend.beginEntry(1, 1);
        // User ff fe without a password, the roles c3 28 and "b", both granted.
        apply(applier, InternalRaftRequest.AUTH_USER_ADD_FIELD_NUMBER, "0a02fffe1a020801");
        apply(applier, InternalRaftRequest.AUTH_ROLE_ADD_FIELD_NUMBER, "0a02c328");
        apply(applier, InternalRaftRequest.AUTH_ROLE_ADD_FIELD_NUMBER, "0a0162");
        apply(applier, InternalRaftRequest.AUTH_USER_GRANT_ROLE_FIELD_NUMBER, "0a02fffe1202c328");
        apply(applier, InternalRaftRequest.AUTH_USER_GRANT_ROLE_FIELD_NUMBER, "0a02fffe120162");
        backend.endEntry();

        assertThat(applier.store().revision()).isEqualTo(6);
        assertThat(backend.get(SchemaBucket.AUTH_ROLES, HEX.parseHex("c328"))).isNotNull();
        byte[] user = backend.get(SchemaBucket.AUTH_USERS, HEX.parseHex("fffe"));
        assertThat(user).isNotNull();
        assertThat(HEX.formatHex(user)).startsWith("0a02fffe").contains("1a01621a02c328");

        AuthApplier restarted = applier();
        assertThat(apply(restarted, InternalRaftRequest.AUTH_USER_GET_FIELD_NUMBER, "0a02fffe"))
                .isEqualTo(
                        AuthUserGetResponse.newBuilder().addRoles("b").addRoles("\uFFFD(").build());
        assertThat(apply(restarted, InternalRaftRequest.AUTH_USER_LIST_FIELD_NUMBER, ""))
                .isEqualTo(AuthUserListResponse.newBuilder().addUsers("\uFFFD\uFFFD").build());
        backend.beginEntry(2, 1);
        apply(restarted, InternalRaftRequest.AUTH_ROLE_DELETE_FIELD_NUMBER, "0a02c328");
        apply(restarted, InternalRaftRequest.AUTH_USER_DELETE_FIELD_NUMBER, "0a02fffe");
        backend.endEntry();
        assertThat(backend.get(SchemaBucket.AUTH_ROLES, HEX.parseHex("c328"))).isNull();
        assertThat(backend.get(SchemaBucket.AUTH_USERS, HEX.parseHex("fffe"))).isNull();
    }

    @Test
    void namesThatTheDatabaseCannotStoreAreRefused() throws Exception {
        AuthApplier applier = applier();
        backend.beginEntry(1, 1);
        add(applier, "é".repeat(16384));
        assertTooLong(applier, "é".repeat(16384) + "a");
        backend.endEntry();
        backend.flush();
        assertThat(applier().store().state().users).hasSize(1);
        assertThat(applier().store().state().roles).hasSize(1);
    }

    private static void assertTooLong(AuthApplier applier, String name) {
        AuthUserAddRequest user = user(name);
        AuthRoleAddRequest role = AuthRoleAddRequest.newBuilder().setName(name).build();
        assertThatExceptionOfType(RefusedException.class)
                .isThrownBy(
                        () -> apply(applier, InternalRaftRequest.AUTH_USER_ADD_FIELD_NUMBER, user))
                .satisfies(e -> assertThat(e.error()).isEqualTo(EtcdError.NAME_TOO_LONG));
        assertThatExceptionOfType(RefusedException.class)
                .isThrownBy(
                        () -> apply(applier, InternalRaftRequest.AUTH_ROLE_ADD_FIELD_NUMBER, role))
                .satisfies(e -> assertThat(e.error()).isEqualTo(EtcdError.NAME_TOO_LONG));
    }

    private static void add(AuthApplier applier, String name) throws Exception {
        apply(applier, InternalRaftRequest.AUTH_USER_ADD_FIELD_NUMBER, user(name));
        apply(
                applier,
                InternalRaftRequest.AUTH_ROLE_ADD_FIELD_NUMBER,
                AuthRoleAddRequest.newBuilder().setName(name).build());
    }

    private static AuthUserAddRequest user(String name) {
        return AuthUserAddRequest.newBuilder()
                .setName(name)
                .setOptions(UserAddOptions.newBuilder().setNoPassword(true))
                .build();
    }

    private static void apply(AuthApplier applier, int field, MessageLite request)
            throws Exception {
        applier.apply(field, request.toByteString(), Caller.NOBODY, 1);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "61", "ff", "61ff62", "c3a9ff", "efbfbdff", "eda080", "f09f9880c3"})
    void everyNameIsDecodedReversibly(String hex) {
        byte[] name = HEX.parseHex(hex);
        assertThat(AuthNames.encode(AuthNames.decode(name, 0, name.length))).isEqualTo(name);
    }

    @Test
    void namesAreSortedByTheirBytes() {
        byte[] broken = HEX.parseHex("80");
        assertThat(AuthState.NAME_ORDER.compare(AuthNames.decode(broken, 0, 1), "é")).isNegative();
        assertThat(AuthState.NAME_ORDER.compare("\uFFFD", "😀")).isNegative();
    }

    @Test
    void usersWithReadableNamesAreStoredAsBefore() {
        User user =
                User.newBuilder().setName(ByteString.copyFrom("é", UTF_8)).addRoles("é").build();
        assertThat(AuthNames.encode(user)).isEqualTo(user.toByteArray());
    }
}
