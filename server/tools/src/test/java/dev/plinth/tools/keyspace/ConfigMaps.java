package dev.plinth.tools.keyspace;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.plinth.server.kubernetes.ApiServer;
import java.io.UncheckedIOException;
import java.net.http.HttpResponse;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;

/** A user of one API server, who creates config maps and has one watch on them. */
final class ConfigMaps {
    static final String PATH = "/api/v1/namespaces/default/configmaps";

    private final String prefix;
    private final ApiServer api;
    private final List<String> created = new CopyOnWriteArrayList<>();
    private final List<String> watched = new CopyOnWriteArrayList<>();

    /** The watch ends with the API server. */
    ConfigMaps(String prefix, ApiServer api) {
        this.prefix = prefix;
        this.api = api;
        Stream<String> events = api.lines(PATH + "?watch=1");
        Thread.ofVirtual().start(() -> read(events));
    }

    private void read(Stream<String> events) {
        try {
            events.forEach(line -> {
                JsonObject event = JsonParser.parseString(line).getAsJsonObject();
                boolean isNew = event.get("type").getAsString().equals("ADDED");
                watched.add(isNew ? nameOf(event.get("object")) : line);
            });
            watched.add("the watch has ended");
        } catch (UncheckedIOException e) {
            watched.add("the watch has failed: " + e);
        }
    }

    /** Creates the next one. After a failure it may exist, so that a conflict is a success. */
    void create(int attemptsMax) {
        String name = prefix + "-" + created.size();
        String map =
                "{\"metadata\": {\"name\": \"%s\"}, \"data\": {\"text\": \"%s\"}}"
                        .formatted(name, "x".repeat(2000));
        for (int attempt = 1; ; attempt++) {
            HttpResponse<String> response = api.send("POST", PATH, map);
            if (response.statusCode() == 201 || (attempt > 1 && response.statusCode() == 409)) {
                created.add(name);
                return;
            }
            assertThat(response.statusCode()).as(response.body()).isGreaterThanOrEqualTo(500);
            assertThat(attempt).as("%s: %s", name, response.body()).isLessThan(attemptsMax);
        }
    }

    List<String> created() {
        return List.copyOf(created);
    }

    /** The names that the watch has added, and whatever else has happened to it. */
    List<String> watched() {
        return List.copyOf(watched);
    }

    /** The objects with their UIDs and resource versions; empty while the list is refused. */
    List<JsonElement> listed() {
        HttpResponse<String> response = api.send("GET", PATH, "");
        return response.statusCode() == 200
                ? JsonParser.parseString(response.body())
                        .getAsJsonObject()
                        .getAsJsonArray("items")
                        .asList()
                : List.of();
    }

    private static String nameOf(JsonElement object) {
        return object.getAsJsonObject().getAsJsonObject("metadata").get("name").getAsString();
    }
}
