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
final class ExpectedContent {
    private final int valueBytes;

    /** The version of each record's value, by record number; 0 if there is no such record. */
    private final byte[] versions;

    private int version = 1;

    /** Starts empty. {@code count} is the number of records that can exist. */
    ExpectedContent(int count, int valueBytes) {
        this.valueBytes = valueBytes;
        this.versions = new byte[count];
    }

    int count() {
        return versions.length;
    }

    /** Makes later puts write different values, so that a lost put causes a wrong checksum. */
    void changeValues() {
        version++;
    }

    /** Returns the command for these puts, and adds them to the expected content. */
    String putCommand(int order, long from, long to, long batch) {
        setVersions(order, from, to, version);
        return command("put", order, from, to, batch);
    }

    /** Returns the command for these deletes, and removes the records from the expected content. */
    String deleteCommand(int order, long from, long to, long batch) {
        setVersions(order, from, to, /* newVersion= */ 0);
        return command("delete", order, from, to, batch);
    }

    private void setVersions(int order, long from, long to, int newVersion) {
        Records records = records(order);
        for (long i = from; i < to; i++) {
            versions[(int) records.numberAt(i)] = (byte) newVersion;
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
            sum += digest((int) records.numberAt(i));
        }
        return sum;
    }

    long checksumOfScan() {
        long checksum = 0;
        for (int number = 0; number < versions.length; number++) {
            if (versions[number] != 0) {
                checksum = Records.addToChecksum(checksum, number, digest(number));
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
