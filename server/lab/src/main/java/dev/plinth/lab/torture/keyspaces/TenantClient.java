package dev.plinth.lab.torture.keyspaces;

import dev.plinth.client.Bytes;
import dev.plinth.client.CallOptions;
import dev.plinth.client.EtcdException;
import dev.plinth.client.Header;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Range;
import dev.plinth.client.RangeResult;
import dev.plinth.lab.torture.cluster.TortureMember;
import dev.plinth.lab.torture.history.KeyVersion;
import dev.plinth.lab.torture.history.NumberedValues;
import dev.plinth.lab.torture.keyspaces.Expectations.Group;
import dev.plinth.server.state.cluster.MemberIds;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/**
 * The only client of a {@link Tenant}'s keyspaces. It checks that they contain its own writes and
 * no others. A {@link Group} is a keyspace's raft group, with the contents that it should have.
 * Each {@link #visit} opens a new connection, and first reads all keys. A failed call throws an
 * {@link IOException} or an {@link EtcdException}.
 */
final class TenantClient {
    /**
     * Tenant n numbers its writes from n times this value. That is above the numbers of all other
     * clients, so no two stores contain the same value.
     */
    private static final long NUMBERS_PER_TENANT = 100_000_000_000_000_000L;

    private static final Duration GONE_CHECK_TIMEOUT = Duration.ofMillis(500);

    private final TenantActivityLog operatorLog;
    private long lastWriteNumber;

    /**
     * Creates the client, and does not connect yet.
     *
     * @param tenant the tenant's number, counted from 1
     */
    TenantClient(int tenant, TenantActivityLog operatorLog) {
        this.operatorLog = operatorLog;
        this.lastWriteNumber = tenant * NUMBERS_PER_TENANT;
    }

    /** Connects to the keyspace at a member, checks its contents, and makes some writes. */
    void visit(TortureMember member, Group group, int writes) throws IOException {
        try (PlinthClient client = member.newClient(group.entry().address().port())) {
            checkContents(client, member, group);
            for (int i = 0; i < writes; i++) {
                long number = ++lastWriteNumber;
                group.contents().recordSent(number);
                Header header =
                        client.kv()
                                .put(
                                        Bytes.of(ExpectedContents.key(number)),
                                        NumberedValues.of(number))
                                .header();
                requireSameKeyspace(header, member, group);
                group.contents().recordAcknowledged(number, header.revision());
                operatorLog.note(
                        "%s: %s has acknowledged #%s at revision %s"
                                .formatted(name(group), member, number, header.revision()));
            }
        }
    }

    /** Saves a snapshot, and returns what it contains. */
    ExpectedContents saveSnapshot(TortureMember member, Group group, Path file) throws IOException {
        try (PlinthClient client = member.newClient(group.entry().address().port());
                OutputStream out = Files.newOutputStream(file)) {
            checkContents(client, member, group);
            var _ =
                    client.with(CallOptions.DEFAULT.withDeadline(TortureMember.CALL_TIMEOUT))
                            .maintenance()
                            .snapshot(out);
            operatorLog.note("%s: saved a snapshot at %s".formatted(name(group), member));
            return group.contents().copy();
        }
    }

    /**
     * Checks that the member which has acknowledged a deletion no longer serves the keyspace. The
     * other members may learn of the deletion later.
     */
    void checkGone(TortureMember acknowledger, Group group) {
        try (PlinthClient client = acknowledger.newClient(group.entry().address().port())) {
            Header header =
                    client.with(CallOptions.DEFAULT.withDeadline(GONE_CHECK_TIMEOUT))
                            .kv()
                            .range(Range.key(Bytes.of("gone")))
                            .header();
            if (isFromGroup(header, group)) {
                operatorLog.reportViolation(
                        Tenant.CHANGES_HOLD_PROMISE,
                        "%s serves %s after it has deleted it"
                                .formatted(acknowledger, name(group)));
            }
        } catch (EtcdException _) {
            // A failure is expected, because the keyspace is gone.
        }
    }

    private void checkContents(PlinthClient client, TortureMember member, Group group)
            throws IOException {
        RangeResult result = client.kv().range(Range.prefix(Bytes.EMPTY));
        requireSameKeyspace(result.header(), member, group);
        String contradiction =
                group.contents()
                        .checkAndRecordRead(
                                result.header().revision(),
                                result.items().stream().map(KeyVersion::of).toList());
        if (contradiction != null) {
            operatorLog.reportViolation(
                    "a keyspace has its own writes, and no others",
                    "%s at %s: %s".formatted(name(group), member, contradiction));
        }
    }

    /**
     * Throws if the response is from another keyspace. That is no violation: a member that lags
     * behind may still have the port's previous keyspace.
     */
    private static void requireSameKeyspace(Header header, TortureMember member, Group group)
            throws IOException {
        if (!isFromGroup(header, group)) {
            throw new IOException(
                    "%s serves %s at the port of %s"
                            .formatted(member, MemberIds.text(header.clusterId()), name(group)));
        }
    }

    private static boolean isFromGroup(Header header, Group group) {
        return header.clusterId() == MemberIds.parse(group.entry().id());
    }

    static String name(Group group) {
        return group.entry().name() + "." + group.entry().id();
    }
}
