package dev.plinth.server.http2;

/**
 * The rules for the clients of a listener.
 *
 * @param streamsMax maximum number of concurrent streams on a connection
 * @param pingPauseNanos disconnect clients that send pings more often than this; 0 allows any rate
 * @param silenceNanos how long a client may be silent before the server sends a ping; 0 for ever
 * @param pingResponseNanos how long to wait for the response to that ping; 0 to send none
 */
public record ConnectionSettings(
        int streamsMax, long pingPauseNanos, long silenceNanos, long pingResponseNanos) {}
