package dev.plinth.server.state.apply;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.WireFormat;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A log entry in the format of etcd's old V2 API. Members up to version 3.5 use it to publish their
 * attributes and the cluster version. Both are {@code PUT} requests:
 *
 * <table>
 * <tr><th>path</th><th>value</th></tr>
 * <tr><td>{@code /0/members/HEX-ID/attributes}</td>
 * <td>{@code {"name":"m1","clientURLs":["http://…"]}}</td></tr>
 * <tr><td>{@code /0/version}</td><td>{@code 3.5.0}</td></tr>
 * </table>
 *
 * <p>With {@code --enable-v2}, those members also write the requests of V2 clients, a read for each
 * health probe ({@code QGET}), and the time for keys that expire ({@code SYNC}). Our V2 store is
 * always empty, so only a request that creates a key would change it.
 */
sealed interface V2Request {
    /** A member has published its attributes. */
    record MemberAttributes(long requestId, long memberId, String name, List<String> clientUrls)
            implements V2Request {}

    /** The cluster has agreed on a version. */
    record ClusterVersion(long requestId, String version) implements V2Request {}

    /** A request that leaves an empty V2 store empty. */
    record WithoutEffect() implements V2Request {}

    /** A request that creates a key or directory in the V2 store. */
    record Creation(String path) implements V2Request {}

    /**
     * Returns the V2 request in a log entry, or null if the entry has another kind of request. In
     * that case, {@code reader} has read the entry, and the caller can get the request from it.
     *
     * @throws IllegalStateException if no version of etcd could have written it
     */
    static @Nullable V2Request find(EntryReader reader, byte[] data, int offset, int length) {
        try {
            reader.read(data, offset, length);
        } catch (InvalidProtocolBufferException notInternal) {
            // The entry is not an InternalRaftRequest, so it must be a bare V2 request.
            return parse(CodedInputStream.newInstance(data, offset, length));
        }
        return reader.requestField() == EntryReader.V2_FIELD
                ? parse(reader.body().newCodedInput())
                : null;
    }

    private static V2Request parse(CodedInputStream in) {
        long id = 0;
        String method = "";
        String path = "";
        String value = "";
        boolean comparesPrevious = false;
        Boolean mustExist = null;
        try {
            for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
                // The fields of etcd's protobuf message Request.
                switch (WireFormat.getTagFieldNumber(tag)) {
                    case 1 -> id = in.readUInt64();
                    case 2 -> method = in.readString();
                    case 3 -> path = in.readString();
                    case 4 -> value = in.readString();
                    // PrevValue, PrevIndex and PrevExist: conditions on the existing key.
                    case 6 -> comparesPrevious |= !in.readBytes().isEmpty();
                    case 7 -> comparesPrevious |= in.readUInt64() != 0;
                    case 8 -> mustExist = in.readBool();
                    default -> in.skipField(tag);
                }
            }
        } catch (IOException e) {
            throw new IllegalStateException("log entry is not a request of any known version", e);
        }
        // A PUT that needs an existing key fails in an empty store, so it has no effect.
        boolean needsKey = mustExist == null ? comparesPrevious : mustExist;
        return switch (method) {
            case "QGET", "GET", "SYNC", "DELETE" -> new WithoutEffect();
            case "POST" -> new Creation(path);
            case "PUT" -> needsKey ? new WithoutEffect() : classifyPut(id, path, value);
            default ->
                    throw new IllegalStateException(
                            "V2 request in the log: " + method + " " + path);
        };
    }

    private static V2Request classifyPut(long id, String path, String value) {
        if (path.equals("/0/version")) {
            return new ClusterVersion(id, value);
        }
        Matcher member = Pattern.compile("/0/members/([0-9a-f]{1,16})/attributes").matcher(path);
        return member.matches()
                ? parseAttributes(id, Long.parseUnsignedLong(member.group(1), 16), value)
                : new Creation(path);
    }

    private static V2Request parseAttributes(long id, long memberId, String value) {
        try {
            JsonObject json = JsonParser.parseString(value).getAsJsonObject();
            JsonElement name = json.get("name");
            List<String> urls = new ArrayList<>();
            JsonElement list = json.get("clientURLs");
            if (list != null && list.isJsonArray()) {
                list.getAsJsonArray().forEach(url -> urls.add(url.getAsString()));
            }
            return new MemberAttributes(id, memberId, name == null ? "" : name.getAsString(), urls);
        } catch (JsonParseException | IllegalStateException e) {
            throw new IllegalStateException("V2 request with damaged member attributes", e);
        }
    }
}
