package dev.plinth.tools.print;

import dev.plinth.api.etcdserverpb.StatusResponse;

/**
 * The status of a server.
 *
 * @param endpoint the server, as the user wrote it
 * @param status its response
 */
public record EndpointStatus(String endpoint, StatusResponse status) {}
