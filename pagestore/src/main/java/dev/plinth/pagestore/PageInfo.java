package dev.plinth.pagestore;

/**
 * Describes one page of the database file, as {@link ReadTransaction#page} finds it.
 *
 * @param id its number
 * @param type {@code branch}, {@code leaf}, {@code meta}, {@code freelist}, {@code free}, or {@code
 *     unknown<xx>} for anything else
 * @param count number of elements; for a freelist, the count in the page header, which stops at
 *     0xFFFF
 * @param overflow number of following pages that belong to this one
 */
public record PageInfo(long id, String type, int count, long overflow) {
    /** Whether the page is free, or will be once no reader needs it. */
    public boolean isFree() {
        return type.equals("free");
    }
}
