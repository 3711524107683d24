package dev.plinth.lab.torture.cluster;

import java.util.ArrayList;
import java.util.HashMap;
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
 * <p>A link has one direction. The methods for proxies select it with three parameters. The member
 * with the ID {@code fromId} has opened a connection to the member named {@code to}. {@code isBack}
 * is false for the link in that direction, and true for the opposite one.
 */
public final class PeerLinks {
    private record Link(String from, String to) {}

    private record ActiveSlowdown(Set<String> members, Slowdown slowdown) {}

    /** Has a link once for each cut, because partitions may overlap. */
    private final List<Link> cutLinks = new ArrayList<>();

    private final Map<Link, Long> delays = new HashMap<>();
    private final List<ActiveSlowdown> slowdowns = new ArrayList<>();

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
    synchronized void registerName(String id, String member) {
        nameOfId.put(id, member);
    }

    /**
     * Returns the name of the member with this ID; empty if it is not registered yet. That member's
     * links then count as open.
     */
    synchronized String nameOf(String id) {
        return nameOfId.getOrDefault(id, "");
    }

    public synchronized void cut(String from, String to) {
        cutLinks.add(new Link(from, to));
    }

    /** Undoes one call of {@link #cut}. The link opens when all its cuts are undone. */
    public synchronized void heal(String from, String to) {
        cutLinks.remove(new Link(from, to));
        notifyAll();
    }

    /**
     * Stops the messages from the other members to the victim, and those from it too unless the
     * partition is one-way. Returns an action that undoes exactly these cuts.
     */
    public Runnable partition(String victim, List<String> members, boolean isOneWay) {
        List<Link> links = new ArrayList<>();
        for (String other : members) {
            if (!other.equals(victim)) {
                links.add(new Link(other, victim));
                if (!isOneWay) {
                    links.add(new Link(victim, other));
                }
            }
        }
        links.forEach(link -> cut(link.from, link.to));
        return () -> links.forEach(link -> heal(link.from, link.to));
    }

    /** Delays the data that is sent from now on. */
    public synchronized void delay(String from, String to, long nanos) {
        delays.put(new Link(from, to), nanos);
    }

    /**
     * Slows all links from and to these members. If several slowdowns apply to a link, the longest
     * delay and the lowest rate count.
     */
    public synchronized void addSlowdown(Set<String> members, Slowdown slowdown) {
        slowdowns.add(new ActiveSlowdown(members, slowdown));
    }

    /** Undoes one call of {@link #addSlowdown}. */
    public synchronized void removeSlowdown(Set<String> members, Slowdown slowdown) {
        slowdowns.remove(new ActiveSlowdown(members, slowdown));
    }

    private Slowdown slowdown(Link link) {
        Slowdown worst = Slowdown.NONE;
        for (ActiveSlowdown each : slowdowns) {
            if (each.members.contains(link.from) || each.members.contains(link.to)) {
                worst = worst.combinedWith(each.slowdown);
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
    synchronized long reserveBandwidth(
            String fromId, String to, boolean isBack, int bytes, long now) {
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
        return isBack ? new Link(to, nameOf(fromId)) : new Link(nameOf(fromId), to);
    }

    synchronized void healAll() {
        cutLinks.clear();
        notifyAll();
    }

    /** Waits while the link is cut. */
    synchronized void awaitOpen(String fromId, String to, boolean isBack)
            throws InterruptedException {
        while (cutLinks.contains(link(fromId, to, isBack))) {
            wait();
        }
    }
}
