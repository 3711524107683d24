package dev.plinth.lab.torture.cluster;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * The simulated network of a torture round: which members can reach each other, and how fast.
 * Faults change it, and each {@link PeerProxy} obeys it. Data sent over a cut link waits in the
 * connection's buffers and arrives when the link heals, as after somebody unplugged a cable for a
 * while. Thread-safe.
 *
 * <p>A link has one direction. A proxy names it by three parameters: {@code fromId}, the ID of the
 * member that has opened a connection; {@code to}, the name of the member that has accepted it; and
 * {@code isBack}, whether the data flows back to the member that has opened it.
 */
public final class PeerLinks {
    private record Link(String from, String to) {}

    private record Slow(Set<String> members, Slowdown slowdown) {}

    private final Set<Link> cut = new HashSet<>();
    private final Map<Link, Long> delays = new HashMap<>();
    private final List<Slow> slow = new ArrayList<>();

    /**
     * For each link with a limited rate, the time at which it will have carried all bytes queued so
     * far.
     */
    private final Map<Link, Long> busyUntil = new HashMap<>();

    private final Map<String, String> nameOfId = new HashMap<>();

    /**
     * Registers the name of a member. Members identify themselves by their id, in hexadecimal
     * digits.
     */
    synchronized void named(String id, String member) {
        nameOfId.put(id, member);
    }

    /**
     * Returns the name of the member with this ID; empty if it is not registered yet. That member's
     * links then count as open.
     */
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

    /**
     * Slows all links from and to these members. If several slowdowns apply to a link, the longest
     * delay and the lowest rate count.
     */
    public synchronized void slowDown(Set<String> members, Slowdown slowdown) {
        slow.add(new Slow(members, slowdown));
    }

    /** Undoes one call of {@link #slowDown}. */
    public synchronized void speedUp(Set<String> members, Slowdown slowdown) {
        slow.remove(new Slow(members, slowdown));
    }

    private Slowdown slowdown(Link link) {
        Slowdown worst = Slowdown.NONE;
        for (Slow each : slow) {
            if (each.members.contains(link.from) || each.members.contains(link.to)) {
                worst = worst.worst(each.slowdown);
            }
        }
        return worst;
    }

    /** Whether a link's rate is limited. */
    synchronized boolean isLimited(String fromId, String to, boolean isBack) {
        return !slowdown(link(fromId, to, isBack)).equals(Slowdown.NONE);
    }

    /**
     * Queues bytes on a link, behind those of its other connections.
     *
     * @param now the current time in nanoseconds
     * @return the nanoseconds until the link has carried them
     */
    synchronized long reserve(String fromId, String to, boolean isBack, int bytes, long now) {
        Link link = link(fromId, to, isBack);
        // The wait for the earlier bytes, plus bytes / bytesPerSecond in nanoseconds.
        long wait =
                Math.max(0, busyUntil.getOrDefault(link, now) - now)
                        + TimeUnit.SECONDS.toNanos(bytes) / slowdown(link).bytesPerSecond();
        busyUntil.put(link, now + wait);
        return wait;
    }

    /** Returns the delay of a link, including that of any slowdown. */
    synchronized long delayNanos(String fromId, String to, boolean isBack) {
        Link link = link(fromId, to, isBack);
        return delays.getOrDefault(link, 0L) + slowdown(link).delay().toNanos();
    }

    private Link link(String fromId, String to, boolean isBack) {
        return isBack ? new Link(to, name(fromId)) : new Link(name(fromId), to);
    }

    synchronized void healAll() {
        cut.clear();
        notifyAll();
    }

    /** Waits while the link is cut. */
    synchronized void awaitOpen(String fromId, String to, boolean isBack)
            throws InterruptedException {
        while (cut.contains(link(fromId, to, isBack))) {
            wait();
        }
    }
}
