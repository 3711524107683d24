package dev.plinth.server.replication.peer.endpoints;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.plinth.mvcc.HashResult;
import dev.plinth.mvcc.error.MvccException;
import dev.plinth.pagestore.error.DatabaseException;
import dev.plinth.server.config.CompatVersion;
import dev.plinth.server.error.EtcdError;
import dev.plinth.server.replication.member.LocalMember;
import dev.plinth.server.replication.peer.http.PeerExchange;
import dev.plinth.server.replication.peer.http.PeerHeaders;
import dev.plinth.server.replication.peer.http.RequestBody;
import dev.plinth.server.replication.peer.http.WholeBody;
import dev.plinth.server.state.cluster.MemberIds;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.Executor;

/**
 * Serves {@code /members/hashkv}, which lets other members compare their keys with this member's.
 */
public final class HashEndpoint implements PeerRouter.Endpoint {
    static final String PATH = "/members/hashkv";
    private static final int REQUEST_BYTES_MAX = 64 << 10;

    /** Hashes the keys as of a revision, 0 for the current one. This may take a while. */
    public interface Hasher {
        /** Computes the hash. */
        HashResult hash(long revision) throws MvccException;
    }

    private final LocalMember member;
    private final Hasher hasher;
    private final Executor background;

    /**
     * @param member this member
     * @param hasher hashes its keys
     * @param background runs the hasher
     */
    public HashEndpoint(LocalMember member, Hasher hasher, Executor background) {
        this.member = member;
        this.hasher = hasher;
        this.background = background;
    }

    @Override
    public RequestBody begin(PeerExchange exchange) {
        if (!exchange.method().equals("GET")) {
            return RequestBody.discardThen(() -> exchange.refuseMethod("GET"));
        }
        String clusterId = MemberIds.text(member.clusterId());
        // A request without the header is accepted.
        if (!exchange.headers().get(PeerHeaders.CLUSTER, clusterId).equals(clusterId)) {
            return RequestBody.discardThen(() -> exchange.refuse(412, "cluster ID mismatch"));
        }
        exchange.setResponseHeader(PeerHeaders.CLUSTER, clusterId);
        return new WholeBody(
                REQUEST_BYTES_MAX,
                () -> exchange.refuse(400, "error reading body"),
                body -> {
                    try {
                        long revision = revision(body);
                        background.execute(() -> respond(exchange, revision));
                    } catch (JsonParseException
                            | IllegalStateException
                            | NumberFormatException
                            | UnsupportedOperationException e) {
                        exchange.refuse(400, "error unmarshalling request");
                    }
                });
    }

    private static long revision(byte[] body) {
        JsonObject json =
                JsonParser.parseString(new String(body, StandardCharsets.UTF_8)).getAsJsonObject();
        JsonElement revision = json.get("revision");
        return revision == null || revision.isJsonNull() ? 0 : revision.getAsLong();
    }

    private void respond(PeerExchange exchange, long revision) {
        try {
            HashResult hash = hasher.hash(revision);
            exchange.respond(200, PeerExchange.JSON, json(hash));
        } catch (MvccException e) {
            String reason =
                    switch (e.reason()) {
                        case COMPACTED -> "mvcc: required revision has been compacted";
                        case FUTURE_REVISION -> "mvcc: required revision is a future revision";
                        default -> String.valueOf(e.getMessage());
                    };
            exchange.refuse(400, reason);
        } catch (DatabaseException.NotOpen _) {
            exchange.refuse(503, EtcdError.STOPPED.text());
        } catch (RuntimeException | Error e) {
            // For example, a page is damaged. Without a response, the other member would wait until
            // its timeout. The exception still shows up on this member's error stream.
            exchange.refuse(500, String.valueOf(e.getMessage()));
            throw e;
        }
    }

    /**
     * Formats the response, without the fields that are zero. A member that runs as 3.6 or later
     * also includes the hashed revision.
     */
    private String json(HashResult hash) {
        StringBuilder json = new StringBuilder("{\"header\":{\"revision\":");
        json.append(hash.currentRevision()).append('}');
        append(json, "hash", hash.hash());
        append(json, "compact_revision", hash.compactRevision());
        if (!member.runsAs(CompatVersion.V3_5)) {
            append(json, "hash_revision", hash.revision());
        }
        return json.append('}').toString();
    }

    private static void append(StringBuilder json, String name, long value) {
        if (value != 0) {
            json.append(",\"").append(name).append("\":").append(value);
        }
    }
}
