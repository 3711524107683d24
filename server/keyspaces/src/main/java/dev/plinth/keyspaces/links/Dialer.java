package dev.plinth.keyspaces.links;

/** Opens connections to other members, which pass them to {@link Links#accept}. */
public interface Dialer {
    /**
     * Later calls {@link Connection#opened}, {@link Connection#refused} or {@link
     * Connection#closed}, or nothing if the member is silent.
     */
    void dial(String url, Connection connection);
}
