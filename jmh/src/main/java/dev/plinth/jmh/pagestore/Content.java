package dev.plinth.jmh.pagestore;

/**
 * Keeps track of which records the stores of {@link StoreComparison} must contain. It builds the
 * commands of {@link StoreProcess} that take records, and computes the checksums that reads must
 * return.
 *
 * <p>{@code from} and {@code to} are positions in a sequence of all records, and {@code order}
 * selects the shuffle that makes this sequence ({@link Records}). {@code batch} is the number of
 * records per transaction.
 */
final class Content {
    private final int valueBytes;

    /** The version of each record's value, by record number; 0 if there is no such record. */
    private final byte[] versions;

    private int version = 1;

    /** Begins without any of the {@code count} possible records. */
    Content(int count, int valueBytes) {
        this.valueBytes = valueBytes;
        this.versions = new byte[count];
    }

    int count() {
        return versions.length;
    }

    /** Gives later puts other values, so that a store that loses one has a wrong checksum. */
    void changeValues() {
        version++;
    }

    /** Notes these puts, and returns their command. */
    String put(int order, long from, long to, long batch) {
        set(order, from, to, version);
        return command("put", order, from, to, batch);
    }

    /** Notes these deletes, and returns their command. */
    String delete(int order, long from, long to, long batch) {
        set(order, from, to, /* newVersion= */ 0);
        return command("delete", order, from, to, batch);
    }

    private void set(int order, long from, long to, int newVersion) {
        Records records = records(order);
        for (long i = from; i < to; i++) {
            versions[(int) records.number(i)] = (byte) newVersion;
        }
    }

    String command(String name, int order, long from, long to, long batch) {
        return "%s %d %d %d %d %d %d %d"
                .formatted(name, count(), order, valueBytes, version, from, to, batch);
    }

    long checksumOfGets(int order, long from, long to) {
        Records records = records(order);
        long sum = 0;
        for (long i = from; i < to; i++) {
            sum += digest((int) records.number(i));
        }
        return sum;
    }

    long checksumOfScan() {
        long checksum = 0;
        for (int number = 0; number < versions.length; number++) {
            if (versions[number] != 0) {
                checksum = Records.chain(checksum, number, digest(number));
            }
        }
        return checksum;
    }

    /**
     * What a record's value adds to a checksum: the number at its start, which encodes the record
     * and its version, plus its length.
     */
    private long digest(int number) {
        return Records.stamp(number, versions[number]) + valueBytes;
    }

    private Records records(int order) {
        return new Records(count(), order, valueBytes, version);
    }
}
