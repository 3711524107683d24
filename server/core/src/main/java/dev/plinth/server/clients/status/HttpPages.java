package dev.plinth.server.clients.status;

import dev.plinth.server.clients.http.HttpResponder;
import io.netty.handler.codec.http.HttpMethod;

/** Paths of the client port outside the API. Any thread; does not block. */
public sealed interface HttpPages permits WebConsole, DebugEndpoints {
    /** Responds, immediately or later, and returns true if the path belongs to this site. */
    boolean handle(HttpMethod method, String path, HttpResponder response);
}
