package dev.plinth.server.config;

/**
 * The connections between members.
 *
 * @param readTimeoutNanos how long a connection may be silent
 * @param writeTimeoutNanos how long a write may take
 * @param snapshotBytesPerSecond rate limit for sending a snapshot; 0 for none
 * @param isSnapshotRateFixed otherwise the main store's goes faster while writes do not suffer
 * @param asksForAutoTls also if a given certificate overrules it
 */
public record PeerPortConfig(
        long readTimeoutNanos,
        long writeTimeoutNanos,
        long snapshotBytesPerSecond,
        boolean isSnapshotRateFixed,
        TlsSettings tls,
        boolean asksForAutoTls) {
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
