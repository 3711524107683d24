package dev.plinth.server.boot;

import dev.plinth.server.boot.formation.NewCluster;
import dev.plinth.server.boot.process.ListenAddresses;
import dev.plinth.server.config.FlagTable;
import dev.plinth.server.config.FlagValues;
import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.config.TlsSettings;
import dev.plinth.server.files.WriteAccess;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.replication.peer.http.PeerUrl;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.server.state.storage.MarkFile;
import dev.plinth.server.state.storage.StoredMember;
import dev.plinth.server.x509.RevocationList;
import dev.plinth.walio.io.Disk;
import java.io.IOException;
import java.nio.file.Path;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Finds out whether the member could have its ports and use its directories, while another process
 * may have both. An ordinary start learns that by trying.
 */
final class ReadOnlyChecks {
    private final ServerConfig config;
    private final Disk disk;
    private final DataDir dir;
    private final Log log;

    ReadOnlyChecks(ServerConfig config, Disk disk, Log log) {
        this.config = config;
        this.disk = disk;
        this.dir = CheckedStart.dataDir(config, disk);
        this.log = log;
    }

    /**
     * Checks that the configuration file has no unknown key, which is probably mistyped. An
     * ordinary start ignores such keys, as etcd does.
     *
     * @param onlyTls whether to check only the sections for TLS, where a missing setting can shut
     *     clients out or let strangers in
     */
    static void checkKeys(FlagValues flags, boolean onlyTls) throws StartException {
        List<String> problems =
                flags.unknownKeys().stream()
                        .filter(each -> !onlyTls || each.isInTlsSection())
                        .map(each -> each.key() + " (line " + each.line() + ")")
                        .toList();
        if (!problems.isEmpty()) {
            throw new StartException(
                    "the configuration file has unknown keys, which the member would ignore; correct or remove "
                            + String.join(", ", problems));
        }
    }

    /**
     * Checks that the listen URLs can be bound.
     *
     * @param usedPorts the ports of the process that has the member now. For these, only the host
     *     is checked
     */
    void checkPorts(Set<Integer> usedPorts) throws StartException {
        List<ListenUrl> urls = config.listeners().all();
        if (!config.listeners().reusePort()) {
            ListenAddresses.requireDistinct(urls);
        }
        List<ListenUrl> toBind = new ArrayList<>();
        for (ListenUrl url : urls) {
            if (url.isUnix()) {
                Path folder = Path.of(url.host()).toAbsolutePath().resolveSibling(".");
                requireNoObstacle("listen unix " + url.address(), folder.resolve("socket.new"));
            } else if (usedPorts.contains(url.port())) {
                toBind.add(
                        new ListenUrl(
                                url.scheme(),
                                url.host(),
                                /* port= */ 0,
                                url.text(),
                                /* plain= */ null));
            } else {
                toBind.add(url);
            }
        }
        ListenAddresses.checkBindable(toBind, config.listeners().reusePort());
    }

    /**
     * Checks that the member keeps a port at which the others reach it. Without one, it would still
     * serve through the connections that it opens itself. But as the leader, it would not get the
     * renewals of leases that the others forward.
     *
     * @param usedPorts the ports of the process that has the member now. A peer URL with another
     *     port may lead to a proxy
     */
    void checkPeerPort(StoredMember stored, Set<Integer> usedPorts) throws StartException {
        List<String> storedUrls = stored.ownPeerUrls();
        String lostUrl = null;
        for (String url : storedUrls) {
            int port = PeerUrl.of(url).port();
            if (config.listeners().peer().stream().anyMatch(each -> each.port() == port)) {
                return;
            }
            if (usedPorts.contains(port)) {
                lostUrl = url;
            }
        }
        if (lostUrl == null) {
            return;
        }
        // A member that has data needs no advertised URL, so the default does not show a move.
        boolean isMoving =
                ListenUrl.texts(config.cluster().advertisePeer()).stream()
                        .anyMatch(url ->
                                !storedUrls.contains(url) && !url.equals(FlagTable.LOCAL_PEER));
        if (!isMoving && !stored.others().isEmpty()) {
            throw new StartException(
                    "the other members reach this one at "
                            + lostUrl
                            + ", but --listen-peer-urls lacks that port. To move the member, also"
                            + " change --initial-advertise-peer-urls and run \"member update\"");
        }
        log.warn(
                "--listen-peer-urls lacks the port of the member's peer URL; change that URL with \"member update\"",
                "peer-url",
                lostUrl);
    }

    /**
     * Checks that the database fits into the quota. Otherwise the first put at this member would
     * raise NOSPACE, and all members would refuse puts.
     *
     * @param isTakeOver a take-over does not defragment at its start
     */
    void checkQuota(StoredMember stored, boolean isTakeOver) throws StartException {
        long quota = config.storage().quotaBytes();
        if (quota < 0 || stored.databaseBytes() < quota) {
            return;
        }
        String problem =
                "the database has %s bytes, and --quota-backend-bytes allows only %s"
                        .formatted(stored.databaseBytes(), quota);
        String remedy = "raise the quota, or compact and defragment first";
        long defragMegabytes = isTakeOver ? 0 : config.storage().startDefragMegabytes();
        boolean mayShrink = defragMegabytes > 0 && defragMegabytes <= stored.databaseBytes() >> 20;
        // A full cluster must still be able to upgrade. But a database exceeds its quota only by
        // the last writes, so a much smaller quota is a new mistake.
        boolean isFullAlready = stored.hasAlarm() && stored.databaseBytes() / 2 < quota;
        if (stored.isLearner() || isFullAlready || mayShrink) {
            log.warn(problem, "remedy", remedy);
        } else {
            throw new StartException(problem + ", so all members would refuse puts; " + remedy);
        }
    }

    private static void requireNoObstacle(String action, Path file) throws StartException {
        String obstacle = WriteAccess.obstacleForFile(file);
        if (obstacle != null) {
            throw new StartException(action + ": " + obstacle);
        }
    }

    /**
     * Checks that the revocation lists can be read. A member starts without them, as etcd does, but
     * then rejects every connection with TLS.
     */
    void checkRevocationLists() throws StartException {
        checkRevocationList("--client-crl-file", config.clients().tls());
        checkRevocationList("--peer-crl-file", config.peers().tls());
    }

    private static void checkRevocationList(String flag, TlsSettings tls) throws StartException {
        Path file = tls.crlFile();
        if (file == null || !(tls.hasCertificate() || tls.isAutoTls())) {
            return;
        }
        try {
            new RevocationList(file).check(new Certificate[0]);
        } catch (CertificateException e) {
            throw new StartException(flag + ": " + e.getMessage(), e);
        }
    }

    /** Checks the directories and what they contain. Returns null if they have no known member. */
    @Nullable StoredMember checkFiles() throws StartException {
        for (Path folder : List.of(dir.root(), dir.member(), dir.snap(), dir.wal())) {
            String obstacle = WriteAccess.obstacleForFolder(folder);
            if (obstacle != null) {
                throw new StartException("cannot write to " + folder + ": " + obstacle);
            }
        }
        if (dir.hasDatabase()) {
            requireNoObstacle("cannot open database file (" + dir.database() + ")", dir.database());
        }
        if (dir.hasWal()) {
            return checkData(log);
        }
        if (foundsFromFlags()) {
            var _ = new NewCluster(config).planFromFlags();
        }
        return null;
    }

    private boolean foundsFromFlags() {
        return !config.cluster().isExisting()
                && !config.steward().isPod()
                && !config.discovery().isUsed();
    }

    /**
     * Checks the data before an ordinary start, unless this release has had the files before. The
     * start makes the same checks, but only after it has opened the files for writing.
     */
    void checkDataOfOtherProgram() throws StartException {
        try {
            if (dir.hasWal() && !MarkFile.ofOrigin(disk, dir).isSet()) {
                // The start reports files that cannot be read.
                var _ = checkData(Log.silent());
            }
        } catch (IOException e) {
            throw new StartException("cannot access member directory: " + e.getMessage(), e);
        }
    }

    private @Nullable StoredMember checkData(Log warnings) throws StartException {
        try {
            return StoredMember.readAndCheck(disk, dir, config);
        } catch (IOException e) {
            warnings.warn("cannot check the member's data", "error", e.getMessage());
            return null;
        }
    }
}
