package dev.plinth.tools.print;

import dev.plinth.api.etcdserverpb.StatusResponse;

/**
 * One server's row in the output of {@code ctl endpoint status}.
 *
 * @param endpoint the server, as the user wrote it
 * @param status its response
 */
public record EndpointStatus(String endpoint, StatusResponse status) {}
