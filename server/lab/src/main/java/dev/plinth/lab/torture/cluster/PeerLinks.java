package dev.plinth.lab.torture.cluster;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * Which members can reach each other, and how fast. Data sent over a cut link waits in the
 * connection's buffers and arrives when the link heals, as after somebody unplugged a cable for a
 * while. Thread-safe.
 */
public final class PeerLinks {
    private record Link(String from, String to) {}

    private final Set<Link> cut = new HashSet<>();
    private final Map<Link, Long> delays = new HashMap<>();
    private final Map<String, String> nameOfId = new HashMap<>();

    /**
     * Registers the name of a member. Members identify themselves by their id, in hexadecimal
     * digits.
     */
    synchronized void named(String id, String member) {
        nameOfId.put(id, member);
    }

    /** The name for an id; empty if it is not registered yet. Its links then count as open. */
    synchronized String name(String id) {
        return nameOfId.getOrDefault(id, "");
    }

    public synchronized void cut(String from, String to) {
        cut.add(new Link(from, to));
    }

    public synchronized void heal(String from, String to) {
        cut.remove(new Link(from, to));
        notifyAll();
    }

    /** Delays the data that is sent from now on. */
    public synchronized void delay(String from, String to, long nanos) {
        delays.put(new Link(from, to), nanos);
    }

    /** The delay of a link. The parameters are those of {@link #awaitOpen}. */
    synchronized long delayNanos(String fromId, String to, boolean isBack) {
        return delays.getOrDefault(link(fromId, to, isBack), 0L);
    }

    private Link link(String fromId, String to, boolean isBack) {
        return isBack ? new Link(to, name(fromId)) : new Link(name(fromId), to);
    }

    synchronized void healAll() {
        cut.clear();
        notifyAll();
    }

    /**
     * Waits until the link is open.
     *
     * @param isBack whether the data flows back to the member that opened the connection
     */
    synchronized void awaitOpen(String fromId, String to, boolean isBack)
            throws InterruptedException {
        while (cut.contains(link(fromId, to, isBack))) {
            wait();
        }
    }
}
