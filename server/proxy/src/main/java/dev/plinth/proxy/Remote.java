package dev.plinth.proxy;

import dev.plinth.server.boot.discovery.NameService;
import dev.plinth.server.outbound.Endpoint;

/** A server to which the TCP gateway forwards connections. Thread-safe. */
final class Remote {
    private final NameService.Target target;
    private final String name;
    private volatile boolean isActive = true;

    private Remote(NameService.Target target, String name) {
        this.target = target;
        this.name = name;
    }

    Remote(NameService.Target target) {
        this(target, target.host());
    }

    /** A server from an SRV record. Messages show its name with a final dot, as etcd's do. */
    static Remote ofRecord(NameService.Target target) {
        return new Remote(target, target.host() + ".");
    }

    NameService.Target target() {
        return target;
    }

    Endpoint endpoint() {
        return new Endpoint(/* scheme= */ "", new HostPort(target.host(), target.port()).text());
    }

    /** The host, as messages show it. */
    String name() {
        return name;
    }

    /** Host and port, as messages show them. */
    String address() {
        return name.indexOf(':') < 0
                ? name + ":" + target.port()
                : "[" + name + "]:" + target.port();
    }

    /** Whether the last attempt to reach this server succeeded; true before the first attempt. */
    boolean isActive() {
        return isActive;
    }

    void setActive(boolean active) {
        isActive = active;
    }
}
