package dev.plinth.client.naming;

import com.google.gson.JsonElement;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.plinth.client.Bytes;
import dev.plinth.client.EtcdException;
import dev.plinth.client.KeyRange;
import dev.plinth.client.KeyValue;
import dev.plinth.client.PlinthClient;
import dev.plinth.client.Put;
import dev.plinth.client.Range;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Registers, removes and lists the addresses of a service's instances, which are stored as keys in
 * the cluster. The format is that of etcd's Go client: each instance has a key {@code SERVICE/NAME}
 * with a value like {@code {"Op":0,"Addr":"host:port","Metadata":null}}.
 */
public final class ServiceDirectory {
    private static final String ADDRESS = "Addr";

    private final PlinthClient client;
    private final Bytes prefix;

    /** Opens the directory of a service. */
    public ServiceDirectory(PlinthClient client, String service) {
        this.client = client;
        this.prefix = Bytes.of(service).concat("/");
    }

    /**
     * Registers an instance of the service.
     *
     * @param name name of the instance, unique within the service
     * @param address {@code host:port}
     * @param lease the entry is deleted when this lease ends; with 0 it stays until it is removed
     * @throws EtcdException if the entry cannot be written
     */
    public void add(String name, String address, long lease) {
        JsonObject entry = new JsonObject();
        // In the format of etcd's Go client, the operation 0 adds an instance.
        entry.addProperty("Op", 0);
        entry.addProperty(ADDRESS, address);
        entry.add("Metadata", JsonNull.INSTANCE);
        Put put = Put.of(prefix.concat(name), Bytes.of(entry.toString()));
        var _ = client.kv().put(put.lease(lease));
    }

    /** Removes an instance. */
    public void remove(String name) {
        var _ = client.kv().delete(prefix.concat(name));
    }

    /** Returns the addresses by instance name. Entries that cannot be parsed are skipped. */
    public SortedMap<String, String> list() {
        SortedMap<String, String> found = new TreeMap<>();
        for (KeyValue item : client.kv().range(Range.of(keys())).items()) {
            parseAddress(item.value())
                    .ifPresent(address -> found.put(instanceName(item.key()), address));
        }
        return found;
    }

    KeyRange keys() {
        return KeyRange.prefix(prefix);
    }

    String instanceName(Bytes key) {
        return new String(key.from(prefix.size()).toByteArray(), StandardCharsets.UTF_8);
    }

    /**
     * Parses the address of an entry. Returns empty if the entry is malformed, which it may be
     * because any program can write it.
     */
    static Optional<String> parseAddress(Bytes entry) {
        try {
            JsonElement parsed = JsonParser.parseString(entry.utf8());
            JsonElement address =
                    parsed.isJsonObject() ? parsed.getAsJsonObject().get(ADDRESS) : null;
            return address != null && address.isJsonPrimitive()
                    ? Optional.of(address.getAsString())
                    : Optional.empty();
        } catch (JsonParseException | IllegalStateException _) {
            return Optional.empty();
        }
    }
}
