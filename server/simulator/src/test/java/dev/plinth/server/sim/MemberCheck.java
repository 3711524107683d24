package dev.plinth.server.sim;

import com.google.protobuf.ByteString;
import dev.plinth.api.etcdserverpb.RangeRequest;
import dev.plinth.api.etcdserverpb.RangeResponse;
import dev.plinth.mvcc.HashResult;
import dev.plinth.mvcc.RangeResult;
import dev.plinth.mvcc.ReadView;
import dev.plinth.mvcc.backend.Backend;
import dev.plinth.mvcc.backend.SchemaBucket;
import dev.plinth.mvcc.error.StoreCorruptedException;
import dev.plinth.pagestore.ReadTransaction;
import dev.plinth.pagestore.check.CheckOptions;
import dev.plinth.pagestore.check.Finding;
import dev.plinth.server.state.apply.RangeBody;
import dev.plinth.server.state.apply.RangeQueries;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/** Checks that a member's store matches the committed log and that its database file is intact. */
public final class MemberCheck {
    private static final RangeRequest EVERYTHING =
            RangeRequest.newBuilder()
                    .setKey(ByteString.copyFrom(new byte[1]))
                    .setRangeEnd(ByteString.copyFrom(new byte[1]))
                    .build();

    private final StoreSlot member;
    private final StoreModel model;

    public MemberCheck(StoreSlot member, StoreModel model) {
        this.member = member;
        this.model = model;
    }

    public void check() {
        checkContent();
        TreeSet<Long> leases = new TreeSet<>(member.lessor().leases());
        if (!leases.equals(new TreeSet<>(model.leases().keySet()))) {
            throw new Violation("leases", "member %d has %s".formatted(member.index(), leases));
        }
        Set<String> users = new TreeSet<>();
        member.backend()
                .forEach(
                        SchemaBucket.AUTH_USERS,
                        (name, _) -> users.add(new String(name, StandardCharsets.UTF_8)));
        if (!users.equals(model.users())) {
            throw new Violation("users", "member %d has %s".formatted(member.index(), users));
        }
        checkFile();
    }

    /** Checks that the members have the same hashes, now and at earlier revisions. */
    public static void checkHashes(List<? extends StoreSlot> members, StoreModel model) {
        long oldest = Math.max(1, model.compacted() + 1);
        for (long revision :
                new long[] {
                    0, Math.min(oldest, model.revision()), (oldest + model.revision()) / 2
                }) {
            HashResult first = members.getFirst().store().hashKv(revision);
            for (StoreSlot member : members) {
                HashResult other = member.store().hashKv(revision);
                // A member that got a snapshot may not have seen the last compaction.
                if (first.compactRevision() == other.compactRevision() && !first.equals(other)) {
                    throw new Violation(
                            "hash",
                            "member 0 has %s, member %d %s"
                                    .formatted(first, member.index(), other));
                }
            }
        }
    }

    private void checkContent() {
        try (ReadView view = member.store().read()) {
            if (view.revision() != model.revision()
                    || view.compactRevision() != model.compacted()) {
                throw new Violation(
                        "content",
                        "member %d is at revision %d, compacted at %d, by the log it is %d and %d"
                                .formatted(
                                        member.index(),
                                        view.revision(),
                                        view.compactRevision(),
                                        model.revision(),
                                        model.compacted()));
            }
            requireSame(view, model.revision());
            requireSame(view, Math.max(1, model.compacted()));
        } catch (StoreCorruptedException e) {
            throw new Violation("content", e);
        }
    }

    private void requireSame(ReadView view, long revision) {
        RangeResult result =
                view.range(RangeQueries.of(EVERYTHING.toBuilder().setRevision(revision).build()));
        RangeResponse found =
                (RangeResponse)
                        SimulatedClient.parsed(
                                RangeBody.of(result), RangeResponse.getDefaultInstance());
        RangeResponse expected = model.range(EVERYTHING, revision);
        if (!found.equals(expected)) {
            throw new Violation(
                    "content",
                    "member %d at revision %d: %s, expected %s"
                            .formatted(
                                    member.index(),
                                    revision,
                                    Operation.oneLine(found),
                                    Operation.oneLine(expected)));
        }
    }

    private void checkFile() {
        Backend backend = member.backend();
        try (ReadTransaction read = backend.flushedRead()) {
            List<Finding> findings = new ArrayList<>();
            read.check(CheckOptions.wholeFile(), findings::add);
            if (!findings.isEmpty()) {
                throw new Violation("page file", "member " + member.index() + ": " + findings);
            }
        }
    }
}
