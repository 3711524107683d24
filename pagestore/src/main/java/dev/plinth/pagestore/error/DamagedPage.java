package dev.plinth.pagestore.error;

import java.util.List;

/**
 * A page that does not have its checksum.
 *
 * @param error what its reader gets
 * @param values the beginnings of the values in a leaf, as far as they can be found. They may be
 *     damaged, and only serve to tell an operator what is affected
 */
public record DamagedPage(DatabaseException.Corrupted error, List<byte[]> values) {}
