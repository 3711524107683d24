package dev.plinth.tools.print;

import dev.plinth.api.etcdserverpb.HashKVResponse;

/**
 * One server's row in the output of {@code ctl endpoint hashkv}: the hash of its keys.
 *
 * @param endpoint the server, as the user wrote it
 * @param response the server's response
 * @param revision the revision up to which the keys were hashed. Servers before 3.6 do not report
 *     it, so {@link #of} derives it from the request
 */
public record EndpointHash(String endpoint, HashKVResponse response, long revision) {
    /** Creates the row from a response. The requested revision is 0 for the latest one. */
    public static EndpointHash of(
            String endpoint, HashKVResponse response, long requestedRevision) {
        long revision = response.getHashRevision();
        if (revision == 0) {
            revision =
                    requestedRevision != 0 ? requestedRevision : response.getHeader().getRevision();
        }
        return new EndpointHash(endpoint, response, revision);
    }
}
