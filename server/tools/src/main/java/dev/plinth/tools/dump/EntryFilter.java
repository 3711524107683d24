package dev.plinth.tools.dump;

import dev.plinth.api.etcdserverpb.InternalRaftRequest;
import dev.plinth.tools.dump.EntryContent.V3;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Predicate;

/**
 * Selects the log entries that {@code plinth dump-logs} prints, by the kinds in {@code
 * -entry-type}.
 */
final class EntryFilter {
    static final String DEFAULT = "Normal,ConfigChange";

    /**
     * The test for each kind, by its name. {@code IRR} stands for {@code InternalRaftRequest}, and
     * {@code Request} is a request of the V2 API.
     */
    private static final Map<String, Predicate<EntryContent>> KINDS =
            new TreeMap<>(
                    Map.ofEntries(
                            Map.entry("ConfigChange", EntryFilter::isMembershipChange),
                            Map.entry("Normal", content -> !isMembershipChange(content)),
                            Map.entry("Request", EntryContent.V2.class::isInstance),
                            Map.entry("InternalRaftRequest", V3.class::isInstance),
                            Map.entry("IRRRange", has(InternalRaftRequest::hasRange)),
                            Map.entry("IRRPut", has(InternalRaftRequest::hasPut)),
                            Map.entry("IRRDeleteRange", has(InternalRaftRequest::hasDeleteRange)),
                            Map.entry("IRRTxn", has(InternalRaftRequest::hasTxn)),
                            Map.entry("IRRCompaction", has(InternalRaftRequest::hasCompaction)),
                            Map.entry("IRRLeaseGrant", has(InternalRaftRequest::hasLeaseGrant)),
                            Map.entry("IRRLeaseRevoke", has(InternalRaftRequest::hasLeaseRevoke)),
                            Map.entry(
                                    "IRRLeaseCheckpoint",
                                    has(InternalRaftRequest::hasLeaseCheckpoint))));

    static final String USAGE =
            "If set, filters output by entry type. Must be one or more than one of:\n"
                    + String.join(", ", KINDS.keySet());

    private final List<Predicate<EntryContent>> wanted = new ArrayList<>();

    /**
     * Creates a filter from a comma-separated list of kinds.
     *
     * @param onUnknownKind called for each unknown kind, which is ignored
     */
    EntryFilter(String kindNames, Consumer<String> onUnknownKind) {
        for (String name : kindNames.split(",", -1)) {
            Predicate<EntryContent> kind = KINDS.get(name);
            if (kind == null) {
                onUnknownKind.accept(name);
            } else {
                wanted.add(kind);
            }
        }
    }

    boolean passes(EntryContent content) {
        return wanted.stream().anyMatch(kind -> kind.test(content));
    }

    private static boolean isMembershipChange(EntryContent content) {
        return content instanceof EntryContent.MembershipChange
                || (content instanceof EntryContent.Unknown(String kind) && kind.equals("conf"));
    }

    private static Predicate<EntryContent> has(Predicate<InternalRaftRequest> field) {
        return content -> content instanceof V3(var request) && field.test(request);
    }
}
