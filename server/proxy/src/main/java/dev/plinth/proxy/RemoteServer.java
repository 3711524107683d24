package dev.plinth.proxy;

import dev.plinth.server.boot.discovery.NameService;
import dev.plinth.server.outbound.Endpoint;

/** A server to which the TCP gateway forwards connections. Thread-safe. */
final class RemoteServer {
    private final NameService.Target target;
    private final String displayName;
    private volatile boolean isActive = true;

    private RemoteServer(NameService.Target target, String displayName) {
        this.target = target;
        this.displayName = displayName;
    }

    RemoteServer(NameService.Target target) {
        this(target, target.host());
    }

    /** A server from an SRV record. Messages show its name with a final dot, as etcd's do. */
    static RemoteServer ofRecord(NameService.Target target) {
        return new RemoteServer(target, target.host() + ".");
    }

    NameService.Target target() {
        return target;
    }

    Endpoint endpoint() {
        return new Endpoint(/* scheme= */ "", new HostPort(target.host(), target.port()).text());
    }

    /** The host, as messages show it. */
    String displayName() {
        return displayName;
    }

    /** Host and port, as messages show them. */
    String address() {
        return displayName.indexOf(':') < 0
                ? displayName + ":" + target.port()
                : "[" + displayName + "]:" + target.port();
    }

    /** Whether the last attempt to reach this server succeeded; true before the first attempt. */
    boolean isActive() {
        return isActive;
    }

    void setActive(boolean active) {
        isActive = active;
    }
}
