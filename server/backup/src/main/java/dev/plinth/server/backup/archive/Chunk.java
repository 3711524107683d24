package dev.plinth.server.backup.archive;

/** The first {@code length} bytes of an array that is reused. */
public record Chunk(byte[] bytes, int length) {}
