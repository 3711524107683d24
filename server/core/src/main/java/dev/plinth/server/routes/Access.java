package dev.plinth.server.routes;

/**
 * Who may use an endpoint when authentication is on. Without authentication, anyone who can reach
 * the port may use it.
 */
public enum Access {
    /** Anyone who can reach the port. */
    ANYBODY("anybody"),
    /** Any user who is logged in or has a certificate with a user name. */
    USER("any user"),
    /** A user with permissions for the keys in the request. */
    KEYS("a user with permission for the keys"),
    /** A user with the root role. */
    ROOT("root"),
    /** Anyone who knows the cluster id. If peers need certificates, only members. */
    MEMBER("a member"),
    /**
     * Anyone, but the request only has an effect if the affected member confirms it at its own peer
     * URLs.
     */
    CONFIRMED("anybody, if the member concerned confirms it");

    private final String text;

    Access(String text) {
        this.text = text;
    }

    /** The words for this value in the manual. */
    public String text() {
        return text;
    }
}
