package dev.plinth.server.state.cluster;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import com.google.gson.stream.JsonReader;
import dev.plinth.text.JsonStrings;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes the membership as JSON of etcd's old V2 store. Snapshots must contain it for
 * etcd 3.5, which restores the members from it and exits if it is unreadable. Newer releases ignore
 * it.
 *
 * <pre>
 *  /0/members/ID/raftAttributes    {"peerURLs":[…],"isLearner":true}
 *  /0/members/ID/attributes        {"name":"…","clientURLs":[…]}        once published
 *  /0/removed_members/ID           empty
 *  /0/version                      3.5.0                                once decided
 *  /1                              empty directory
 * </pre>
 *
 * <p>The event history is empty, but is written with its full capacity, because etcd accesses it by
 * index.
 */
public final class V2Store {
    private static final int HISTORY_CAPACITY = 1000;
    private static final String NO_EXPIRY_TIME = "0001-01-01T00:00:00Z";

    private final StringBuilder out = new StringBuilder(8192);

    private V2Store() {}

    public static String write(ClusterView cluster) {
        V2Store store = new V2Store();
        store.writeDocument(cluster);
        return store.out.toString();
    }

    /** Returns a store's members and removed IDs; null if it is unreadable or has no members. */
    static @Nullable ClusterView read(byte[] store) {
        try (JsonReader in =
                new JsonReader(
                        new InputStreamReader(
                                new ByteArrayInputStream(store), StandardCharsets.UTF_8))) {
            // The rest of the store can be large, so only /0 becomes a tree in memory.
            for (String field : List.of("Root", "Children", "0")) {
                in.beginObject();
                while (!in.nextName().equals(field)) {
                    in.skipValue();
                }
            }
            Map<String, JsonElement> cluster = children(JsonParser.parseReader(in));
            ClusterView view =
                    ClusterView.EMPTY.withRemoved(
                            children(cluster.get("removed_members")).keySet().stream()
                                    .map(MemberIds::parse)
                                    .collect(Collectors.toSet()));
            for (var member : children(cluster.get("members")).entrySet()) {
                view = view.withMember(readMember(member.getKey(), children(member.getValue())));
            }
            return view.members().isEmpty() ? null : view;
        } catch (IOException
                | JsonParseException
                | IllegalStateException
                | IllegalArgumentException _) {
            return null;
        }
    }

    private static ClusterMember readMember(String id, Map<String, JsonElement> parts) {
        ClusterMember raft = readFields(parts.get("raftAttributes"));
        ClusterMember published = readFields(parts.get("attributes"));
        return new ClusterMember(
                MemberIds.parse(id),
                published.name(),
                raft.peerUrls(),
                published.clientUrls(),
                raft.isLearner());
    }

    /** Parses a node whose value has some of the fields of {@link MemberJson}. */
    private static ClusterMember readFields(@Nullable JsonElement node) {
        String json =
                node instanceof JsonObject found && found.get("Value") instanceof JsonPrimitive text
                        ? text.getAsString()
                        : "{}";
        return MemberJson.read(json.getBytes(StandardCharsets.UTF_8)).member();
    }

    private static Map<String, JsonElement> children(@Nullable JsonElement node) {
        return node instanceof JsonObject found && found.get("Children") instanceof JsonObject all
                ? all.asMap()
                : Map.of();
    }

    /** Writes the whole store to {@link #out}. */
    private void writeDocument(ClusterView cluster) {
        Map<String, Runnable> top = new TreeMap<>();
        top.put("0", () -> writeDirectory("/0", clusterChildren(cluster)));
        top.put("1", () -> writeDirectory("/1", Map.of()));
        out.append("{\"Root\":");
        writeDirectory("/", top);
        out.append(",\"WatcherHub\":{\"EventHistory\":{\"Queue\":{\"Events\":[null");
        out.repeat(",null", HISTORY_CAPACITY - 1);
        out.append("],\"Size\":0,\"Front\":0,\"Back\":0,\"Capacity\":").append(HISTORY_CAPACITY);
        out.append("},\"StartIndex\":0,\"LastIndex\":0}},\"CurrentIndex\":0,\"Stats\":{");
        String separator = "";
        for (String counter :
                new String[] {
                    "getsSuccess",
                    "getsFail",
                    "setsSuccess",
                    "setsFail",
                    "deleteSuccess",
                    "deleteFail",
                    "updateSuccess",
                    "updateFail",
                    "createSuccess",
                    "createFail",
                    "compareAndSwapSuccess",
                    "compareAndSwapFail",
                    "compareAndDeleteSuccess",
                    "compareAndDeleteFail",
                    "expireCount",
                    "watchers"
                }) {
            out.append(separator).append('"').append(counter).append("\":0");
            separator = ",";
        }
        out.append("},\"CurrentVersion\":2}");
    }

    /** The children of {@code /0}: the name of each, and an action that writes it. */
    private Map<String, Runnable> clusterChildren(ClusterView cluster) {
        Map<String, Runnable> children = new TreeMap<>();
        children.put("members", () -> writeDirectory("/0/members", memberChildren(cluster)));
        if (!cluster.removedIds().isEmpty()) {
            children.put(
                    "removed_members",
                    () -> writeDirectory("/0/removed_members", removedMemberChildren(cluster)));
        }
        String version = cluster.version();
        if (version != null) {
            children.put("version", () -> writeValue("/0/version", version));
        }
        return children;
    }

    /** The children of {@code /0/members}. */
    private Map<String, Runnable> memberChildren(ClusterView cluster) {
        Map<String, Runnable> children = new TreeMap<>();
        for (ClusterMember member : cluster.members().values()) {
            String id = MemberIds.text(member.id());
            String path = "/0/members/" + id;
            Map<String, Runnable> parts = new TreeMap<>();
            parts.put(
                    "raftAttributes",
                    () -> writeValue(path + "/raftAttributes", raftAttributesJson(member)));
            if (!member.clientUrls().isEmpty()) {
                parts.put(
                        "attributes",
                        () -> writeValue(path + "/attributes", attributesJson(member)));
            }
            children.put(id, () -> writeDirectory(path, parts));
        }
        return children;
    }

    /** The children of {@code /0/removed_members}. */
    private Map<String, Runnable> removedMemberChildren(ClusterView cluster) {
        Map<String, Runnable> children = new TreeMap<>();
        for (long id : cluster.removedIds()) {
            String text = MemberIds.text(id);
            children.put(text, () -> writeValue("/0/removed_members/" + text, ""));
        }
        return children;
    }

    private static String raftAttributesJson(ClusterMember member) {
        StringBuilder json = new StringBuilder("{\"peerURLs\":");
        JsonStrings.appendAsGo(json, member.peerUrls());
        return json.append(member.isLearner() ? ",\"isLearner\":true}" : "}").toString();
    }

    private static String attributesJson(ClusterMember member) {
        StringBuilder json = new StringBuilder("{");
        if (!member.name().isEmpty()) {
            JsonStrings.appendAsGo(json.append("\"name\":"), member.name()).append(',');
        }
        JsonStrings.appendAsGo(json.append("\"clientURLs\":"), member.clientUrls());
        return json.append('}').toString();
    }

    /**
     * Writes a directory. {@code children} maps the name of each child to an action that writes
     * that child.
     */
    private void writeDirectory(String path, Map<String, Runnable> children) {
        writeNodeStart(path, "");
        out.append('{');
        String separator = "";
        for (Map.Entry<String, Runnable> child : children.entrySet()) {
            JsonStrings.appendAsGo(out.append(separator), child.getKey()).append(':');
            child.getValue().run();
            separator = ",";
        }
        out.append("}}");
    }

    private void writeValue(String path, String text) {
        writeNodeStart(path, text);
        out.append("null}");
    }

    private void writeNodeStart(String path, String text) {
        JsonStrings.appendAsGo(out.append("{\"Path\":"), path);
        out.append(",\"CreatedIndex\":0,\"ModifiedIndex\":0,\"ExpireTime\":\"")
                .append(NO_EXPIRY_TIME);
        JsonStrings.appendAsGo(out.append("\",\"Value\":"), text).append(",\"Children\":");
    }
}
