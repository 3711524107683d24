package dev.plinth.server.fair;

import org.jspecify.annotations.Nullable;

/**
 * The writes that run, in the order of their start. The tickets are the links, so this allocates
 * nothing. Guarded by the scheduler's lock.
 */
final class RunningWrites {
    private @Nullable Ticket oldest;
    private @Nullable Ticket newest;

    @Nullable Ticket oldest() {
        return oldest;
    }

    void add(Ticket ticket) {
        ticket.older = newest;
        if (newest == null) {
            oldest = ticket;
        } else {
            newest.newer = ticket;
        }
        newest = ticket;
    }

    /** Does nothing if the ticket is not here. */
    void remove(Ticket ticket) {
        Ticket older = ticket.older;
        Ticket newer = ticket.newer;
        if (older != null) {
            older.newer = newer;
        } else if (ticket.equals(oldest)) {
            oldest = newer;
        } else {
            return;
        }
        if (newer != null) {
            newer.older = older;
        } else {
            newest = older;
        }
        ticket.older = null;
        ticket.newer = null;
    }

    void removeAllOf(Party keyspace) {
        for (Ticket ticket = oldest; ticket != null; ) {
            Ticket next = ticket.newer;
            Account account = ticket.account;
            if (account != null && account.party.above(Party.KEYSPACE).equals(keyspace)) {
                remove(ticket);
            }
            ticket = next;
        }
    }
}
