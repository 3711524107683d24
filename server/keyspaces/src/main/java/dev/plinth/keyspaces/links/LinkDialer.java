package dev.plinth.keyspaces.links;

/** Opens connections to other members. The other member passes each one to {@link Links#accept}. */
public interface LinkDialer {
    /**
     * Starts to connect to a peer URL. It later calls {@link LinkConnection#opened}, {@link
     * LinkConnection#refused} or {@link LinkConnection#closed}, or nothing if the member is silent.
     */
    void dial(String url, LinkConnection connection);
}
