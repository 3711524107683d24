package dev.plinth.server.clients.call;

import dev.plinth.server.fair.Party;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Remembers a connection's party in the scheduler, which spares its calls the search. */
public final class Seat {
    private record Taken(@Nullable String token, Party party) {}

    private volatile @Nullable Taken taken;

    /** The party of the latest call, if that had the same token; otherwise null. */
    public @Nullable Party partyFor(@Nullable String token) {
        Taken now = taken;
        return now != null && Objects.equals(now.token(), token) ? now.party() : null;
    }

    public void remember(@Nullable String token, Party party) {
        taken = new Taken(token, party);
    }
}
