package dev.plinth.server.boot.extension;

import dev.plinth.server.config.ListenUrl;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.replication.peer.endpoints.PeerRouter;
import dev.plinth.server.replication.peer.http.PeerHttp;
import dev.plinth.server.state.storage.DataDir;
import dev.plinth.walio.io.Disk;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** What an extension sees of a member whose files are not open yet. */
public interface StartingMember {
    /** The listeners that {@link StartingMember#listen} has started. Closing this stops them. */
    interface Listening extends AutoCloseable {
        @Override
        void close();
    }

    Disk disk();

    DataDir dir();

    /** Why the last attempt could not open the files; null if this is the first attempt. */
    @Nullable String damage();

    /** Sends requests to the peer ports of other members. */
    PeerHttp http();

    /** Serves these URLs in place of the member, with the certificate of its peer port. */
    Listening listen(List<ListenUrl> urls, PeerRouter.Endpoint endpoint) throws StartException;
}
