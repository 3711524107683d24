package dev.plinth.server.config;

/**
 * The settings for the connections between members.
 *
 * @param readTimeoutNanos how long a connection may be silent
 * @param writeTimeoutNanos how long a write may take
 * @param snapshotBytesPerSecond rate limit for sending a snapshot; 0 for none
 * @param isSnapshotRateFixed whether the operator has set that rate; if not, the main store sends
 *     faster as long as writes do not slow down
 * @param asksForAutoTls whether {@code --peer-auto-tls} is set, even if an explicitly configured
 *     certificate takes precedence
 */
public record PeerPortConfig(
        long readTimeoutNanos,
        long writeTimeoutNanos,
        long snapshotBytesPerSecond,
        boolean isSnapshotRateFixed,
        TlsSettings tls,
        boolean asksForAutoTls) {
    /** The rate at which sending starts if {@code --snapshot-send-rate} is {@code auto}. */
    private static final long FIRST_SNAPSHOT_BYTES_PER_SECOND = 32L << 20;

    static PeerPortConfig of(FlagValues flags) {
        return new PeerPortConfig(
                flags.nanos("raft-read-timeout"),
                flags.nanos("raft-write-timeout"),
                flags.numberOr("snapshot-send-rate", FIRST_SNAPSHOT_BYTES_PER_SECOND),
                !flags.isAuto("snapshot-send-rate"),
                TlsSettings.ofPeers(flags),
                flags.bool("peer-auto-tls"));
    }
}
