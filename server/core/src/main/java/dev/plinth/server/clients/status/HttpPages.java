package dev.plinth.server.clients.status;

import dev.plinth.server.clients.http.HttpResponder;
import io.netty.handler.codec.http.HttpMethod;

/**
 * A group of pages on the client port that are not part of the API: the console, or the debug
 * pages. Any thread may call it, and it does not block.
 */
public sealed interface HttpPages permits WebConsole, DebugEndpoints {
    /** Responds, immediately or later, and returns true if the path belongs to this group. */
    boolean handle(HttpMethod method, String path, HttpResponder response);
}
