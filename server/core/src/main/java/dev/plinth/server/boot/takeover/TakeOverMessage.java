package dev.plinth.server.boot.takeover;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.plinth.walio.WriteAheadLog.ClosedLog;
import dev.plinth.walio.WritePath;
import java.io.IOException;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A message on a {@link TakeOverConnection}: a verb, and then pairs like {@code key=value}, with
 * spaces between them. The values are encoded as in a URL.
 */
record TakeOverMessage(String verb, Map<String, String> fields) {
    static TakeOverMessage of(String verb, Object... keysAndValues) {
        Map<String, String> fields = new LinkedHashMap<>();
        for (int i = 0; i < keysAndValues.length; i += 2) {
            fields.put(keysAndValues[i].toString(), keysAndValues[i + 1].toString());
        }
        return new TakeOverMessage(verb, fields);
    }

    /** Creates the message in which the old process offers one of its listening sockets. */
    static TakeOverMessage socketOffer(SharedSocket socket) {
        return of(
                TakeOverConnection.SOCKET,
                "host",
                socket.address().host(),
                "port",
                socket.address().port(),
                "keyspace",
                socket.isOfKeyspace());
    }

    /** The socket that this message offers. Its descriptor follows later. */
    SharedSocket socket() throws IOException {
        return new SharedSocket(
                new SharedSocket.Address(text("host"), (int) number("port")),
                Boolean.parseBoolean(text("keyspace")),
                SharedSocket.NO_DESCRIPTOR);
    }

    /**
     * Creates the message in which the old process reports that it has closed its files. It may add
     * how it has written the log, and where the log ends.
     */
    static TakeOverMessage filesReleased(@Nullable WritePath writePath, @Nullable ClosedLog log) {
        List<Object> fields = new ArrayList<>();
        if (writePath != null) {
            fields.addAll(List.of("write-path", writePath.label()));
        }
        if (log != null) {
            fields.addAll(List.of("mark-index", log.markIndex(), "mark-term", log.markTerm()));
            fields.addAll(List.of("segment", log.segment(), "end-offset", log.endOffset()));
            fields.addAll(
                    List.of("replay-offset", log.replayOffset(), "replay-crc", log.replayCrc()));
        }
        return of(TakeOverConnection.RELEASED, fields.toArray());
    }

    /**
     * Where the log ended when the old process closed it. Returns null if the message does not say;
     * the new process then opens the log as after any stop.
     */
    @Nullable ClosedLog closedLog() {
        try {
            return new ClosedLog(
                    number("mark-index"),
                    number("mark-term"),
                    text("segment"),
                    number("replay-offset"),
                    (int) number("replay-crc"),
                    number("end-offset"));
        } catch (IOException _) {
            return null;
        }
    }

    /**
     * The I/O method with which the old process has written the log; null if the message names none
     * that this release knows.
     */
    @Nullable WritePath writePath() {
        try {
            return WritePath.of(text("write-path"));
        } catch (IOException | IllegalArgumentException _) {
            return null;
        }
    }

    String encode() {
        StringBuilder text = new StringBuilder(verb);
        fields.forEach((key, value) ->
                text.append(' ').append(key).append('=').append(URLEncoder.encode(value, UTF_8)));
        return text.toString();
    }

    static TakeOverMessage decode(String text) throws IOException {
        String[] words = text.split(" ", -1);
        Map<String, String> fields = new LinkedHashMap<>();
        try {
            for (int i = 1; i < words.length; i++) {
                String[] pair = words[i].split("=", 2);
                fields.put(pair[0], pair.length == 1 ? "" : URLDecoder.decode(pair[1], UTF_8));
            }
        } catch (IllegalArgumentException e) {
            throw new IOException("malformed message \"" + words[0] + "\"", e);
        }
        return new TakeOverMessage(words[0], fields);
    }

    boolean hasVerb(String wanted) {
        return verb.equals(wanted);
    }

    /**
     * Throws unless this message has the verb {@code wanted}. For a refusal, the exception has the
     * other side's reason.
     */
    void requireVerb(String wanted) throws IOException {
        if (hasVerb(TakeOverConnection.REFUSED)) {
            throw new IOException(text("reason"));
        }
        if (!hasVerb(wanted)) {
            throw new IOException("expected the message \"" + wanted + "\", got \"" + verb + "\"");
        }
    }

    String text(String key) throws IOException {
        String value = fields.get(key);
        if (value == null) {
            throw new IOException("the message \"" + verb + "\" lacks " + key);
        }
        return value;
    }

    long number(String key) throws IOException {
        try {
            return Long.parseLong(text(key));
        } catch (NumberFormatException e) {
            throw new IOException(key + " in the message \"" + verb + "\" is not a number", e);
        }
    }
}
