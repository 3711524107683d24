package dev.plinth.server.clients.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.QueryStringDecoder;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HexFormat;

/**
 * Redirects clients if their path contains empty, {@code .} or {@code ..} segments, like Go's HTTP
 * server. This matters because some clients append {@code /v3/…} to a base URL that ends in a
 * slash, and so send {@code //v3/…}.
 */
public final class CleanPath {
    /** Characters that need no escaping in a redirect's path, in addition to letters and digits. */
    private static final String UNESCAPED_CHARACTERS = "-_.~$&+,/:;=@";

    private CleanPath() {}

    /** Responds with a redirect and returns true, unless the path is already clean. */
    public static boolean redirectIfUnclean(
            HttpMethod method, QueryStringDecoder uri, HttpResponder response) {
        String path = uri.path();
        if (!path.startsWith("/")) {
            return false;
        }
        String clean = of(path);
        if (clean.equals(path)) {
            return false;
        }
        redirect(clean, method, uri, response);
        return true;
    }

    /** Responds with a redirect to the path {@code clean}, with the request's query. */
    public static void redirect(
            String clean, HttpMethod method, QueryStringDecoder uri, HttpResponder response) {
        String query = uri.rawQuery();
        String target = percentEncode(clean) + (query.isEmpty() ? "" : "?" + query);
        response.header("Location", target);
        if (method.equals(HttpMethod.GET) || method.equals(HttpMethod.HEAD)) {
            response.respond(
                    HttpResponseStatus.TEMPORARY_REDIRECT,
                    "text/html; charset=utf-8",
                    ("<a href=\"" + escapeHtml(target) + "\">Temporary Redirect</a>.\n\n")
                            .getBytes(UTF_8));
        } else {
            response.respond(
                    HttpResponseStatus.TEMPORARY_REDIRECT, /* contentType= */ "", new byte[0]);
        }
    }

    /** The path without empty and relative segments. Keeps a slash at the end. */
    public static String of(String path) {
        if (!path.contains("//") && !path.contains("/.")) {
            return path;
        }
        Deque<String> segments = new ArrayDeque<>();
        for (String segment : path.split("/", -1)) {
            if (segment.equals("..")) {
                segments.pollLast();
            } else if (!segment.isEmpty() && !segment.equals(".")) {
                segments.addLast(segment);
            }
        }
        String clean = "/" + String.join("/", segments);
        return path.endsWith("/") && clean.length() > 1 ? clean + "/" : clean;
    }

    private static String percentEncode(String path) {
        StringBuilder text = new StringBuilder(path.length());
        for (byte each : path.getBytes(UTF_8)) {
            char ascii = (char) (each & 0xFF);
            // The bytes of characters beyond ASCII are negative.
            if (each > 0
                    && (Character.isLetterOrDigit(ascii)
                            || UNESCAPED_CHARACTERS.indexOf(ascii) >= 0)) {
                text.append(ascii);
            } else {
                text.append('%').append(HexFormat.of().withUpperCase().toHexDigits(each));
            }
        }
        return text.toString();
    }

    private static String escapeHtml(String text) {
        return text.replace("&", "&amp;")
                .replace("<", "&lt;")
                .replace(">", "&gt;")
                .replace("\"", "&#34;")
                .replace("'", "&#39;");
    }
}
