package dev.plinth.server.state.cluster;

import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonToken;
import dev.plinth.text.JsonStrings;
import java.io.IOException;
import java.io.StringReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;

/**
 * The JSON form of a member, in bucket {@code members}, in configuration change entries, and in the
 * response to {@code /members}.
 *
 * <pre>
 *  {"id":123,"peerURLs":["…"],"isLearner":true,"name":"…","clientURLs":["…"]}
 * </pre>
 *
 * <p>{@code isLearner} is only present if true, {@code name} and {@code clientURLs} only if not
 * empty. A promotion adds {@code "isPromote":true}, and the addition of a learner {@code
 * "maxLearners":1}, which etcd and Plinth up to 0.5.0 neither write nor read. Ids are unsigned and
 * may exceed 2^53.
 */
public final class MemberJson {
    /**
     * The part of a configuration change entry that describes a member.
     *
     * @param learnersMax the limit by which all members judge the addition of a learner
     */
    public record Change(ClusterMember member, boolean isPromotion, OptionalLong learnersMax) {}

    private MemberJson() {}

    public static String write(ClusterMember member) {
        StringBuilder out = new StringBuilder(128);
        out.append("{\"id\":").append(Long.toUnsignedString(member.id())).append(",\"peerURLs\":");
        JsonStrings.appendAsGo(out, member.peerUrls());
        if (member.isLearner()) {
            out.append(",\"isLearner\":true");
        }
        if (!member.name().isEmpty()) {
            JsonStrings.appendAsGo(out.append(",\"name\":"), member.name());
        }
        if (!member.clientUrls().isEmpty()) {
            JsonStrings.appendAsGo(out.append(",\"clientURLs\":"), member.clientUrls());
        }
        return out.append('}').toString();
    }

    /** Formats the field {@code context} of the configuration change that adds a learner. */
    public static String writeLearnerAddition(ClusterMember learner, long learnersMax) {
        String json = write(learner);
        return json.substring(0, json.length() - 1) + ",\"maxLearners\":" + learnersMax + "}";
    }

    /** Formats the field {@code context} of the configuration change that promotes a learner. */
    public static String writePromotion(long memberId) {
        return "{\"id\":"
                + Long.toUnsignedString(memberId)
                + ",\"peerURLs\":null,\"isPromote\":true}";
    }

    /** Formats the response to {@code /members}, including the final line break. */
    public static String writeList(List<ClusterMember> members) {
        StringBuilder out = new StringBuilder("[");
        String separator = "";
        for (ClusterMember member : members) {
            out.append(separator).append(write(member));
            separator = ",";
        }
        return out.append("]\n").toString();
    }

    /**
     * Parses a member, and the fields that a configuration change may add to it. Ignores unknown
     * fields.
     *
     * @throws IllegalArgumentException if the bytes are not a member
     */
    public static Change read(byte[] bytes) {
        try (JsonReader in =
                new JsonReader(new StringReader(new String(bytes, StandardCharsets.UTF_8)))) {
            return readMember(in);
        } catch (IOException | IllegalStateException e) {
            throw new IllegalArgumentException("no member in JSON: " + e.getMessage(), e);
        }
    }

    /**
     * Parses the response to {@code /members}.
     *
     * @throws IllegalArgumentException if the text is not a list of members
     */
    public static List<ClusterMember> readList(String text) {
        try (JsonReader in = new JsonReader(new StringReader(text))) {
            List<ClusterMember> members = new ArrayList<>();
            in.beginArray();
            while (in.hasNext()) {
                members.add(readMember(in).member());
            }
            in.endArray();
            return members;
        } catch (IOException | IllegalStateException e) {
            throw new IllegalArgumentException("no members in JSON: " + e.getMessage(), e);
        }
    }

    private static Change readMember(JsonReader in) throws IOException {
        long id = 0;
        String name = "";
        List<String> peerUrls = List.of();
        List<String> clientUrls = List.of();
        boolean isLearner = false;
        boolean isPromotion = false;
        OptionalLong learnersMax = OptionalLong.empty();
        in.beginObject();
        while (in.hasNext()) {
            String field = in.nextName();
            if (in.peek() == JsonToken.NULL) {
                in.nextNull();
                continue;
            }
            switch (field) {
                case "id" -> id = Long.parseUnsignedLong(in.nextString());
                case "name" -> name = in.nextString();
                case "peerURLs" -> peerUrls = readStrings(in);
                case "clientURLs" -> clientUrls = readStrings(in);
                case "isLearner" -> isLearner = in.nextBoolean();
                case "isPromote" -> isPromotion = in.nextBoolean();
                case "maxLearners" -> learnersMax = OptionalLong.of(in.nextLong());
                default -> in.skipValue();
            }
        }
        in.endObject();
        return new Change(
                new ClusterMember(id, name, peerUrls, clientUrls, isLearner),
                isPromotion,
                learnersMax);
    }

    private static List<String> readStrings(JsonReader in) throws IOException {
        List<String> items = new ArrayList<>();
        in.beginArray();
        while (in.hasNext()) {
            items.add(in.nextString());
        }
        in.endArray();
        return items;
    }
}
