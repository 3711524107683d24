package dev.plinth.keyspaces.routing;

import dev.plinth.server.observability.SafeText;
import io.grpc.Status;
import java.util.Locale;

/** The reasons why a member refuses a client's connection. */
public enum Refusal {
    /** No store has the connection's server name or port. */
    UNKNOWN_NAME,
    /** The connection's certificate gives no access to the keyspace that it has chosen. */
    NOT_ENTITLED,
    /** The connection has chosen no keyspace, and the main store does not list its certificate. */
    NOT_LISTED_FOR_MAIN,
    /** Several keyspaces list the certificate, and no port or server name chooses between them. */
    AMBIGUOUS,
    /**
     * The port or name has moved to another store and not all members have confirmed that, or this
     * member has missed changes of the catalog.
     */
    UNCONFIRMED,
    CREATING,
    DELETED,
    /** No member runs the keyspace. */
    NOT_RUNNING,
    /** The keyspace does not run on this member, but another member may run it. */
    NOT_RUNNING_HERE,
    /** The store has used up its share of this member's connections. */
    TOO_MANY_CONNECTIONS;

    /** Returns this reason's name in the log and the metrics. */
    public String label() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    /**
     * Whether another member may serve the client, so that its connection should be closed. gRPC
     * clients keep sending to a member that responds with errors, and avoid only one that closes
     * the connection.
     */
    boolean mayOtherMemberServe() {
        return this == UNCONFIRMED || this == NOT_RUNNING_HERE || this == TOO_MANY_CONNECTIONS;
    }

    /**
     * Returns the error for the client. A client without access gets the same text for a name that
     * exists as for one that does not.
     */
    Status status(ClientInfo clientInfo) {
        return switch (this) {
            case UNKNOWN_NAME, NOT_ENTITLED, NOT_LISTED_FOR_MAIN ->
                    denied(
                            "no keyspace here accepts a connection with "
                                    + named("server name", clientInfo.serverName())
                                    + " and "
                                    + (clientInfo.clientName().isEmpty()
                                            ? "no client certificate with a common name"
                                            : named(
                                                    "client certificate",
                                                    clientInfo.clientName())));
            case AMBIGUOUS ->
                    denied(
                            "several keyspaces accept the "
                                    + named("client certificate", clientInfo.clientName())
                                    + "; choose one by its port or server name");
            case UNCONFIRMED ->
                    unavailable("the members have yet to agree where this address leads");
            case CREATING -> unavailable("this keyspace is still being created");
            case DELETED -> unavailable("this keyspace has been deleted");
            case NOT_RUNNING -> unavailable("this keyspace does not run");
            case NOT_RUNNING_HERE -> unavailable("this keyspace does not run on this member");
            case TOO_MANY_CONNECTIONS ->
                    unavailable("this keyspace has too many connections to this member");
        };
    }

    private static String named(String kind, String name) {
        return name.isEmpty() ? "no " + kind : kind + " \"" + SafeText.of(shortened(name)) + "\"";
    }

    /**
     * Cuts a name to 255 characters, which is enough for every valid name. A client could send 64
     * KiB.
     */
    static String shortened(String name) {
        return SafeText.cutName(name, 255);
    }

    private static Status denied(String text) {
        return Status.PERMISSION_DENIED.withDescription("etcdserver: plinth: " + text);
    }

    private static Status unavailable(String text) {
        return Status.UNAVAILABLE.withDescription("etcdserver: plinth: " + text);
    }
}
