package dev.plinth.server.state.apply;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonToken;
import dev.plinth.server.observability.Log;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Protects the keys, users and roles in etcd's V2 store. We do not keep that store, so our next
 * snapshot would destroy them. A member therefore stops when it finds such data, unless {@code
 * --v2-deprecation} allows dropping it. The code that starts the member uses this class first, and
 * then the apply loop.
 */
public final class V2DataGuard {
    private static final Set<String> MODES_THAT_DROP =
            Set.of("write-only-drop-data", "write-only-skip-check");

    /**
     * The directories that a V2 store may have even without any data: /1 for keys, and /2 for users
     * and roles.
     */
    private static final Set<String> DIRECTORIES = Set.of("/", "/1", "/2", "/2/users", "/2/roles");

    /**
     * Paths that hold no user data: /0 has the members and the cluster version, which the database
     * has too, and /2/enabled says whether authentication is on.
     */
    private static final Set<String> NOT_DATA = Set.of("/0", "/2/enabled");

    private final boolean mayDrop;
    private final Log log;
    private final EntryReader reader = new EntryReader();
    private boolean hasWarned;

    /** Creates the guard for a value of {@code --v2-deprecation}. */
    public V2DataGuard(String deprecation, Log log) {
        this.mayDrop = mayDrop(deprecation);
        this.log = log;
    }

    /** Whether this value of {@code --v2-deprecation} allows dropping the data of the V2 store. */
    public static boolean mayDrop(String deprecation) {
        return MODES_THAT_DROP.contains(deprecation);
    }

    /**
     * Checks the V2 store in a snapshot.
     *
     * @param place names the snapshot for the operator
     * @throws IllegalStateException if it has data that must not be dropped
     */
    public void checkSnapshot(byte[] store, String place) {
        String path = firstDataPath(store);
        if (path != null) {
            refuseOrWarn(path, place);
        }
    }

    /**
     * Checks a normal entry of the log.
     *
     * @throws IllegalStateException if it creates data that must not be dropped
     */
    public void checkEntry(long index, byte[] data, int offset, int length) {
        V2Request request;
        try {
            request = V2Request.find(reader, data, offset, length);
        } catch (IllegalStateException _) {
            // The apply loop reports this, if the entry is ever committed.
            return;
        }
        if (request instanceof V2Request.Creation(String path)) {
            refuseOrWarn(path, "entry " + index + " of the log");
        }
    }

    /** Throws because there is V2 data at this path, or only warns once if it may be dropped. */
    void refuseOrWarn(String path, String place) {
        // Clients know the store's directory /1 as /.
        String name = path.startsWith("/1/") ? path.substring(2) : path;
        if (!mayDrop) {
            throw new IllegalStateException(
                    place
                            + " has data of etcd's v2 API, such as "
                            + name
                            + ", which Plinth cannot keep. Export it from an etcd with --enable-v2"
                            + " (GET /v2/keys/?recursive=true) and stop its v2 clients. Then start Plinth"
                            + " with --v2-deprecation=write-only-drop-data, which drops it");
        }
        if (!hasWarned) {
            hasWarned = true;
            log.warn("dropping data of the v2 API", "first-key", name, "found-in", place);
        }
    }

    /** The path of the first key, user or role in the JSON of a V2 store; null if there is none. */
    public static @Nullable String firstDataPath(byte[] store) {
        try (JsonReader in =
                new JsonReader(new InputStreamReader(new ByteArrayInputStream(store), UTF_8))) {
            return advanceToObjectField(in, "Root") ? firstDataPath(in, "/") : null;
        } catch (IOException | IllegalStateException _) {
            // Not a V2 store. Since 3.6, etcd does not read this part of a snapshot either.
            return null;
        }
    }

    /**
     * Searches the node at {@code path}, which {@code in} is about to read. Consumes the node if it
     * has no data.
     */
    private static @Nullable String firstDataPath(JsonReader in, String path) throws IOException {
        if (NOT_DATA.contains(path)) {
            in.skipValue();
            return null;
        }
        if (!DIRECTORIES.contains(path)) {
            return path;
        }
        if (advanceToObjectField(in, "Children")) {
            in.beginObject();
            while (in.hasNext()) {
                String found =
                        firstDataPath(in, (path.equals("/") ? "" : path) + "/" + in.nextName());
                if (found != null) {
                    return found;
                }
            }
            in.endObject();
        }
        while (in.hasNext()) {
            in.skipValue();
        }
        in.endObject();
        return null;
    }

    /**
     * Opens a JSON object and advances to the value of {@code field}. Returns false if the field is
     * missing or its value is not an object.
     */
    private static boolean advanceToObjectField(JsonReader in, String field) throws IOException {
        in.beginObject();
        while (in.hasNext()) {
            if (in.nextName().equals(field) && in.peek() == JsonToken.BEGIN_OBJECT) {
                return true;
            }
            in.skipValue();
        }
        return false;
    }
}
