package dev.plinth.tools.diagnostics;

import dev.plinth.api.etcdserverpb.HashKVResponse;
import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.server.diagnostics.Diagnosis;
import dev.plinth.server.diagnostics.Diagnosis.Severity;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.observability.SafeText;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.tools.client.CallFailure;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The check of {@code plinth ctl doctor} for whether the members have the same voters and the same
 * keys. It uses only etcd's calls, so it works with etcd and with each release. In Plinth, a
 * member's own list has the voters that its raft uses.
 *
 * <p>Members also differ while one has applied an entry that another has not. So a difference is an
 * error only if a second look shows it again, at a position in the log that both have reached.
 */
final class Agreement {
    static final String TOPIC = "agreement";

    private static final int LOOKS_MAX = 4;
    private static final String VOTERS_REMEDY =
            "Restart and upgrade nothing yet. See \"Members with different voters\" in docs/operate/migration.md.";
    private static final String KEYS_REMEDY =
            "See \"Members with different keys\" in docs/operate/troubleshooting.md.";

    /** Calls one member. */
    interface Source {
        StatusResponse status() throws CallFailure;

        /** The members as this one has applied them; empty for a learner that serves no list. */
        List<Member> members(StatusResponse status) throws CallFailure;

        /** The hash of the keys at a revision; 0 stands for the newest. */
        HashKVResponse hash(long revision) throws CallFailure;
    }

    /**
     * A member's list, and its status before and after it gave that list.
     *
     * @param roles whether each member is a learner, by its ID; empty if it serves no list
     */
    private record Look(StatusResponse before, Map<String, Boolean> roles, StatusResponse after) {}

    private record Hashed(String id, @Nullable HashKVResponse hash, String failure) {}

    private final Map<String, Source> sources;
    private final UnaryOperator<String> names;
    private final Runnable pause;

    /**
     * @param sources the members, by their IDs
     * @param names returns the name for an ID
     * @param pause waits between two looks, so that members can catch up
     */
    Agreement(Map<String, Source> sources, UnaryOperator<String> names, Runnable pause) {
        this.sources = sources;
        this.names = names;
        this.pause = pause;
    }

    List<Diagnosis> examine(boolean comparesHashes) {
        List<Diagnosis> findings = new ArrayList<>();
        Map<String, Look> looks = look();
        Diagnosis roles = null;
        boolean revisionsDiffer = false;
        for (int i = 1; i < LOOKS_MAX && (rolesDiffer(looks) || revisionsDiffer(looks)); i++) {
            pause.run();
            Map<String, Look> earlier = looks;
            looks = look();
            roles = rolesDiffer(looks) ? rolesFinding(earlier, looks) : null;
            revisionsDiffer = revisionsDiffer(looks) && isIdleBetween(earlier, looks);
            if (revisionsDiffer || (roles != null && roles.level() == Severity.ERROR)) {
                break;
            }
        }
        if (looks.size() < 2) {
            return findings;
        }
        findings.add(roles != null ? roles : Diagnosis.ok(TOPIC, "same voters", /* figure= */ 0));
        if (revisionsDiffer) {
            String revisions = grouped(looks, look -> "revision " + revision(look));
            findings.add(
                    Diagnosis.of(
                            Severity.ERROR,
                            TOPIC,
                            "the same log has given different keys: " + revisions,
                            KEYS_REMEDY));
        } else if (comparesHashes && withList(looks).size() > 1) {
            findings.add(hashFinding(withList(looks)));
        }
        return findings;
    }

    /** Asks all members. One that fails is left out, because it has a finding of its own. */
    private Map<String, Look> look() {
        List<String> ids = List.copyOf(sources.keySet());
        List<List<Look>> results = MemberRequests.inParallel(ids, this::lookAt);
        Map<String, Look> looks = new TreeMap<>();
        for (int i = 0; i < ids.size(); i++) {
            for (Look look : results.get(i)) {
                looks.put(ids.get(i), look);
            }
        }
        return looks;
    }

    private List<Look> lookAt(String id) {
        Source source = Objects.requireNonNull(sources.get(id));
        try {
            StatusResponse before = source.status();
            Map<String, Boolean> roles = new TreeMap<>();
            for (Member member : source.members(before)) {
                roles.put(MemberIds.text(member.getID()), member.getIsLearner());
            }
            StatusResponse after = source.status();
            // Behind a load balancer, another member may have responded.
            return MemberIds.text(after.getHeader().getMemberId()).equals(id)
                    ? List.of(new Look(before, roles, after))
                    : List.of();
        } catch (CallFailure _) {
            return List.of();
        }
    }

    private static Map<String, Look> withList(Map<String, Look> looks) {
        Map<String, Look> found = new TreeMap<>(looks);
        found.values().removeIf(look -> look.roles().isEmpty());
        return found;
    }

    private static boolean rolesDiffer(Map<String, Look> looks) {
        List<Map<String, Boolean>> lists =
                withList(looks).values().stream().map(Look::roles).distinct().toList();
        if (lists.size() != 1) {
            return lists.size() > 1;
        }
        // A member without a list still shows that it takes itself for a learner.
        return looks.entrySet().stream()
                .filter(look -> look.getValue().roles().isEmpty())
                .anyMatch(look -> !lists.getFirst().getOrDefault(look.getKey(), true));
    }

    private Diagnosis rolesFinding(Map<String, Look> earlier, Map<String, Look> looks) {
        // A list that has not changed holds from the commit index after the first look to the
        // applied index before the second.
        long from = 0;
        long to = Long.MAX_VALUE;
        for (Map.Entry<String, Look> look : looks.entrySet()) {
            Look first = earlier.get(look.getKey());
            boolean isUnchanged = first != null && first.roles().equals(look.getValue().roles());
            from = first == null ? from : Math.max(from, first.after().getRaftIndex());
            to = isUnchanged ? Math.min(to, look.getValue().before().getRaftAppliedIndex()) : -1;
        }
        String lists = grouped(looks, this::describeRoles);
        if (from <= to) {
            return Diagnosis.of(
                    Severity.ERROR,
                    TOPIC,
                    "the members disagree about who is a member or who votes: " + lists,
                    VOTERS_REMEDY);
        }
        boolean hasOneLeader =
                looks.values().stream().map(look -> look.after().getLeader()).distinct().count()
                        == 1;
        return Diagnosis.of(
                hasOneLeader ? Severity.NOTE : Severity.WARNING,
                TOPIC,
                "the members have different lists, and are at different entries: " + lists,
                "Run this again when all have caught up. If the lists still differ: "
                        + VOTERS_REMEDY);
    }

    private String describeRoles(Look look) {
        if (look.roles().isEmpty()) {
            return "itself a learner";
        }
        String learners = namesInRole(look, /* isLearner= */ true);
        return "voters "
                + namesInRole(look, /* isLearner= */ false)
                + (learners.isEmpty() ? "" : " and learners " + learners);
    }

    private String namesInRole(Look look, boolean isLearner) {
        return joinNames(
                look.roles().entrySet().stream()
                        .filter(role -> role.getValue() == isLearner)
                        .map(Map.Entry::getKey)
                        .toList());
    }

    /** Whether two members have applied all of the same log, and have different revisions. */
    private static boolean revisionsDiffer(Map<String, Look> looks) {
        return looks.values().stream()
                .filter(look -> look.after().getLeader() != 0)
                .filter(look -> look.before().getRaftAppliedIndex() == look.after().getRaftIndex())
                .collect(
                        Collectors.groupingBy(
                                look -> look.after().getRaftIndex(),
                                Collectors.mapping(Agreement::revision, Collectors.toSet())))
                .values()
                .stream()
                .anyMatch(revisions -> revisions.size() > 1);
    }

    private static boolean isIdleBetween(Map<String, Look> earlier, Map<String, Look> looks) {
        return looks.entrySet().stream()
                .allMatch(look -> {
                    Look first = earlier.get(look.getKey());
                    return first != null
                            && first.after().getRaftIndex()
                                    == look.getValue().after().getRaftIndex()
                            && revision(first) == revision(look.getValue());
                });
    }

    private static long revision(Look look) {
        return look.after().getHeader().getRevision();
    }

    /** Compares the hashes, and tries again if they differ or a compaction comes in between. */
    private Diagnosis hashFinding(Map<String, Look> firstLooks) {
        Map<String, Look> looks = firstLooks;
        boolean hasDiffered = false;
        boolean wasCompacted = false;
        String obstacle = "they have compacted at different revisions";
        for (int i = 0; i < LOOKS_MAX && looks.size() > 1; i++) {
            long least = looks.values().stream().mapToLong(Agreement::revision).min().orElseThrow();
            // etcd does not hash the revision of its last compaction, except as its newest one.
            boolean isIdle = looks.values().stream().allMatch(look -> revision(look) == least);
            long wanted = wasCompacted && isIdle ? 0 : least;
            Map<String, HashKVResponse> hashes = new TreeMap<>();
            String failure = "";
            for (Hashed result :
                    MemberRequests.inParallel(
                            List.copyOf(looks.keySet()), id -> hash(id, wanted))) {
                HashKVResponse hash = result.hash();
                if (hash == null) {
                    failure = names.apply(result.id()) + ": " + result.failure();
                } else if (wanted > 0 || hash.getHeader().getRevision() == least) {
                    hashes.put(result.id(), hash);
                }
            }
            wasCompacted = failure.contains(EtcdError.COMPACTED.text());
            obstacle = failure.isEmpty() ? obstacle : failure;
            long compactions = countDistinct(hashes.values(), HashKVResponse::getCompactRevision);
            if (countDistinct(hashes.values(), Agreement::describeHash) > compactions) {
                if (hasDiffered) {
                    return Diagnosis.of(
                            Severity.ERROR,
                            TOPIC,
                            "the members have different keys at revision %s: %s"
                                    .formatted(least, grouped(hashes, Agreement::describeHash)),
                            KEYS_REMEDY);
                }
                hasDiffered = true;
            } else if (compactions == 1 && hashes.size() == looks.size()) {
                return Diagnosis.ok(TOPIC, "same voters and keys", /* figure= */ 1);
            } else if (!failure.isEmpty() && !wasCompacted) {
                break;
            }
            pause.run();
            looks = withList(look());
        }
        return Diagnosis.of(
                Severity.NOTE,
                TOPIC,
                "could not compare the keys of all members: " + SafeText.of(obstacle),
                "Run this again as root. A large database needs a longer --command-timeout.");
    }

    private Hashed hash(String id, long revision) {
        try {
            return new Hashed(id, Objects.requireNonNull(sources.get(id)).hash(revision), "");
        } catch (CallFailure e) {
            return new Hashed(id, /* hash= */ null, e.text());
        }
    }

    private static String describeHash(HashKVResponse hash) {
        return "hash "
                + Integer.toUnsignedString(hash.getHash())
                + (hash.getCompactRevision() > 0
                        ? " (compacted at " + hash.getCompactRevision() + ")"
                        : "");
    }

    private static <T> long countDistinct(Collection<T> values, Function<T, ?> key) {
        return values.stream().map(key).distinct().count();
    }

    /** Formats the members' values, such as "hash 1 on a, b; hash 2 on c". */
    private <T> String grouped(Map<String, T> byId, Function<T, String> describe) {
        Map<String, List<String>> idsByText = new TreeMap<>();
        byId.forEach((id, value) ->
                idsByText.computeIfAbsent(describe.apply(value), _ -> new ArrayList<>()).add(id));
        return idsByText.entrySet().stream()
                .map(group -> group.getKey() + " on " + joinNames(group.getValue()))
                .collect(Collectors.joining("; "));
    }

    private String joinNames(List<String> ids) {
        return ids.stream().map(names).sorted().collect(Collectors.joining(", "));
    }
}
