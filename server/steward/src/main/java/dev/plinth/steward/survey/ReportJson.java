package dev.plinth.steward.survey;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.plinth.server.state.cluster.MemberIds;
import dev.plinth.server.state.cluster.MemberJson;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A {@link Report} as JSON. Release 0.3.0 had two reports, one of the autopilot and one of the pod.
 * This format has the fields of both, so that old and new members can read each other's reports.
 * Readers ignore unknown fields.
 */
public final class ReportJson {
    /**
     * The field for what a process asks of the cluster. Its value is {@link #REJOIN} or {@code
     * vote}. With {@code vote}, a repaired learner of release 0.3.0 asks for its promotion. That
     * release sends the value as plain text at {@link PeerRoute#REPAIR}.
     */
    static final String WISH = "wish";

    /** The wish of a damaged member: to be removed, and added again with a new id. */
    public static final String REJOIN = "rejoin";

    private ReportJson() {}

    /**
     * Writes a report.
     *
     * @param podUrl this pod's own URL; null outside a StatefulSet. The reader checks it, because
     *     an outdated DNS record may lead to another pod
     */
    public static JsonObject write(Report report, @Nullable String podUrl) {
        JsonObject json = new JsonObject();
        if (podUrl != null) {
            json.addProperty("url", podUrl);
        }
        switch (report) {
            case Report.Waiting(long wantedId, boolean hasFiles) -> {
                json.addProperty("wantedId", MemberIds.text(wantedId));
                json.addProperty("hasFiles", hasFiles);
            }
            case Report.Damaged(long wantedId) -> {
                json.addProperty("wantedId", MemberIds.text(wantedId));
                json.addProperty(WISH, REJOIN);
            }
            case Report.Running running -> write(running, json);
            case Report.Foreign _ -> throw new IllegalArgumentException("not our own report");
        }
        return json;
    }

    private static void write(Report.Running report, JsonObject json) {
        json.addProperty("clusterId", MemberIds.text(report.clusterId()));
        // The two reports of release 0.3.0 have different names for the ID.
        json.addProperty("memberId", MemberIds.text(report.memberId()));
        json.addProperty("member", MemberIds.text(report.memberId()));
        json.addProperty("leader", MemberIds.text(report.leaderId()));
        json.addProperty("isLeader", report.isLeader());
        json.addProperty("index", report.commitIndex());
        json.add("members", JsonParser.parseString(MemberJson.writeList(report.members())));
        json.add("removed", array(report.removedIds().stream().sorted().map(MemberIds::text)));
        json.addProperty("learnersMax", report.learnersMax());
        for (Report.Flag flag : Report.Flag.values()) {
            json.addProperty(name(flag), report.hasFlag(flag));
        }
        JsonObject stored = new JsonObject();
        new TreeMap<>(report.storedIndexes())
                .forEach((id, index) -> stored.addProperty(MemberIds.text(id), index));
        json.add("stored", stored);
        json.add("waits", array(report.waitReasons().stream()));
        Report.AutopilotInfo autopilot = report.autopilot();
        if (autopilot != null) {
            json.addProperty("appliedIndex", autopilot.appliedIndex());
            json.addProperty("room", autopilot.hasRoom());
            json.addProperty("priority", autopilot.priority());
            json.addProperty("syncNanos", autopilot.syncNanos());
            json.addProperty("paused", autopilot.state() == AutopilotStatus.State.PAUSED);
            json.add("notes", array(autopilot.notes().stream()));
        }
    }

    private static String name(Report.Flag flag) {
        return switch (flag) {
            case DAMAGED -> "isDamaged";
            case STOPPING -> "isStopping";
            case REPLICA -> "isReplica";
            case WANTS_VOTE -> "wantsVote";
            case BUSY -> "busy";
            case CHANGING -> "isChanging";
            case SUSPECTS_NOBODY -> "suspectsNobody";
            case COLD -> "isCold";
            case DISK_STALLED -> "isDiskStalled";
        };
    }

    private static JsonArray array(Stream<String> texts) {
        JsonArray array = new JsonArray();
        texts.forEach(array::add);
        return array;
    }

    /**
     * Reads the report of the process at a URL.
     *
     * @throws RuntimeException if the JSON is no report, or is the report of another pod
     */
    static Report read(JsonObject json, String url) {
        if (json.has("url") && !json.get("url").getAsString().equals(url)) {
            throw new IllegalArgumentException("another pod responds at " + url);
        }
        String wish = json.has(WISH) ? json.get(WISH).getAsString() : "";
        if (wish.equals(REJOIN)) {
            return new Report.Damaged(id(json, "wantedId"));
        }
        // A missing field is read as 0, which is never the id of a member.
        if (id(json, "wantedId") != 0) {
            return new Report.Waiting(id(json, "wantedId"), json.get("hasFiles").getAsBoolean());
        }
        boolean wantsVote = wish.equals("vote");
        // The process has reported nothing, or only its wish for a vote.
        if (json.size() == (wantsVote ? 1 : 0)) {
            return new Report.Foreign(wantsVote);
        }
        long memberId = id(json, json.has("memberId") ? "memberId" : "member");
        if (memberId == 0) {
            throw new IllegalArgumentException("the report names no member");
        }
        Set<Report.Flag> flags = EnumSet.allOf(Report.Flag.class);
        flags.removeIf(flag -> !isTrue(json, name(flag)));
        if (wantsVote) {
            flags.add(Report.Flag.WANTS_VOTE);
        }
        return new Report.Running(
                id(json, "clusterId"),
                memberId,
                isTrue(json, "isLeader") ? memberId : id(json, "leader"),
                number(json, json.has("index") ? "index" : "appliedIndex"),
                json.has("members")
                        ? MemberJson.readList(json.get("members").toString())
                        : List.of(),
                texts(json, "removed").map(MemberIds::parse).collect(Collectors.toSet()),
                number(json, "learnersMax"),
                flags,
                json.has("room") ? readAutopilotInfo(json, memberId) : null,
                readStoredIndexes(json),
                texts(json, "waits").toList());
    }

    private static Map<Long, Long> readStoredIndexes(JsonObject json) {
        Map<Long, Long> stored = new HashMap<>();
        if (json.has("stored")) {
            json.getAsJsonObject("stored")
                    .asMap()
                    .forEach((id, index) -> stored.put(MemberIds.parse(id), index.getAsLong()));
        }
        return stored;
    }

    private static Report.AutopilotInfo readAutopilotInfo(JsonObject json, long memberId) {
        AutopilotStatus.State state =
                isTrue(json, "paused")
                        ? AutopilotStatus.State.PAUSED
                        : AutopilotStatus.State.ACTIVE;
        return new Report.AutopilotInfo(
                memberId,
                number(json, "appliedIndex"),
                isTrue(json, "room"),
                number(json, "priority"),
                number(json, "syncNanos"),
                json.has("paused") ? state : AutopilotStatus.State.ALWAYS_ACTIVE,
                texts(json, "notes").toList());
    }

    private static boolean isTrue(JsonObject json, String name) {
        return json.has(name) && json.get(name).getAsBoolean();
    }

    private static long number(JsonObject json, String name) {
        return json.has(name) ? json.get(name).getAsLong() : 0;
    }

    private static long id(JsonObject json, String name) {
        return json.has(name) ? MemberIds.parse(json.get(name).getAsString()) : 0;
    }

    private static Stream<String> texts(JsonObject json, String name) {
        return json.has(name)
                ? json.getAsJsonArray(name).asList().stream().map(JsonElement::getAsString)
                : Stream.empty();
    }
}
