package dev.plinth.server.state.cluster;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.plinth.raft.ConfState;
import java.nio.charset.StandardCharsets;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Formats raft's configuration as JSON, for {@code meta/confState} in the database and for log
 * lines. Omits empty lists; ids are unsigned numbers.
 */
public final class ConfStateJson {
    private ConfStateJson() {}

    public static String write(ConfState state) {
        StringBuilder out = new StringBuilder("{");
        append(out, "voters", state.voters());
        append(out, "learners", state.learners());
        append(out, "voters_outgoing", state.votersOutgoing());
        append(out, "learners_next", state.learnersNext());
        return out.append("\"auto_leave\":").append(state.autoLeave()).append('}').toString();
    }

    /** Parses the voters and learners. The result is empty if the record is missing or invalid. */
    public static ConfState read(byte @Nullable [] json) {
        if (json == null) {
            return ConfState.EMPTY;
        }
        try {
            JsonObject state =
                    JsonParser.parseString(new String(json, StandardCharsets.UTF_8))
                            .getAsJsonObject();
            return ConfState.of(ids(state, "voters"), ids(state, "learners"));
        } catch (JsonParseException | IllegalStateException | NumberFormatException _) {
            return ConfState.EMPTY;
        }
    }

    private static List<Long> ids(JsonObject state, String name) {
        return state.get(name) instanceof JsonArray ids
                ? ids.asList().stream().map(id -> Long.parseUnsignedLong(id.toString())).toList()
                : List.of();
    }

    private static void append(StringBuilder out, String name, List<Long> ids) {
        if (ids.isEmpty()) {
            return;
        }
        out.append('"').append(name).append("\":[");
        String separator = "";
        for (long id : ids) {
            out.append(separator).append(Long.toUnsignedString(id));
            separator = ",";
        }
        out.append("],");
    }
}
