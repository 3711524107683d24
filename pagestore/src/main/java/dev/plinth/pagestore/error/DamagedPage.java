package dev.plinth.pagestore.error;

import java.util.List;

/**
 * Describes a database page that does not match its checksum, for the listener of {@code
 * Database.onDamage}.
 *
 * @param error the exception that the page's reader gets
 * @param values the beginnings of the values in a leaf, as far as they can be found. They may be
 *     damaged, and only serve to tell an operator what is affected
 */
public record DamagedPage(DatabaseException.Corrupted error, List<byte[]> values) {}
