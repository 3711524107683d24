package dev.plinth.keyspaces.controller;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.plinth.server.state.cluster.MemberIds;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A member's response to another member's {@link CatalogSurvey}, which may ask about one keyspace.
 *
 * @param clusterId the cluster ID of its main store
 * @param serial how many entries its copy of the catalog has seen
 * @param wallMillis what its clock shows
 * @param followsPolicy whether it enforces the access policy, which release 0.4.0 does not
 * @param files the state of its files of the requested keyspace, if that keyspace is deleted
 * @param group how its replica of the requested keyspace sees the raft group; null if no such
 *     replica serves there
 * @param wantsStop whether that replica wants to stop, and waits for its {@link StopCheck}; false
 *     for release 0.4.0
 */
public record CatalogReport(
        long memberId,
        long clusterId,
        long serial,
        long wallMillis,
        boolean followsPolicy,
        FileState files,
        @Nullable GroupView group,
        boolean wantsStop) {
    /** What a member knows about its files of a deleted keyspace. */
    public enum FileState {
        /**
         * The files are intact. This is also assumed for a member of release 0.4.0, which does not
         * report their state.
         */
        USABLE,

        /** They are missing or damaged, or are not those of the assigned replica. */
        LACKING,

        /** No check has ended yet, or the member does not know of the deletion. */
        UNCHECKED
    }

    public String toJson() {
        JsonObject json = new JsonObject();
        json.addProperty("member", MemberIds.text(memberId));
        json.addProperty("cluster", MemberIds.text(clusterId));
        json.addProperty("serial", serial);
        json.addProperty("time", wallMillis);
        json.addProperty("policy", followsPolicy);
        if (files == FileState.LACKING) {
            json.addProperty("lacksFiles", true);
        } else if (files == FileState.UNCHECKED) {
            json.addProperty("uncheckedFiles", true);
        }
        if (group != null) {
            json.addProperty("replica", MemberIds.text(group.replicaId()));
            json.addProperty("leader", MemberIds.text(group.leaderId()));
            json.addProperty("stored", group.storedIndex());
            json.add("voters", array(group.voters()));
            json.add("learners", array(group.learners()));
            json.add("removed", array(group.removed()));
        }
        if (wantsStop) {
            json.addProperty("wantsEnd", true);
        }
        return json.toString();
    }

    private static JsonArray array(Set<Long> ids) {
        JsonArray array = new JsonArray();
        ids.stream().sorted().map(MemberIds::text).forEach(array::add);
        return array;
    }

    /** Returns null if the text is no report. */
    static @Nullable CatalogReport parse(String text) {
        try {
            JsonObject json = JsonParser.parseString(text).getAsJsonObject();
            GroupView group =
                    json.has("replica")
                            ? new GroupView(
                                    id(json.get("replica")),
                                    id(json.get("leader")),
                                    json.has("stored")
                                            ? json.get("stored").getAsLong()
                                            : GroupView.UNKNOWN_INDEX,
                                    ids(json.get("voters")),
                                    ids(json.get("learners")),
                                    ids(json.get("removed")))
                            : null;
            return new CatalogReport(
                    id(json.get("member")),
                    id(json.get("cluster")),
                    json.get("serial").getAsLong(),
                    json.get("time").getAsLong(),
                    json.has("policy") && json.get("policy").getAsBoolean(),
                    fileState(json),
                    group,
                    json.has("wantsEnd"));
        } catch (RuntimeException _) {
            // Gson has a different exception for each way in which a field can be wrong.
            return null;
        }
    }

    private static FileState fileState(JsonObject json) {
        if (json.has("lacksFiles")) {
            return FileState.LACKING;
        }
        return json.has("uncheckedFiles") ? FileState.UNCHECKED : FileState.USABLE;
    }

    private static long id(JsonElement text) {
        return MemberIds.parse(text.getAsString());
    }

    private static Set<Long> ids(JsonElement array) {
        return array.getAsJsonArray().asList().stream()
                .map(CatalogReport::id)
                .collect(Collectors.toSet());
    }
}
