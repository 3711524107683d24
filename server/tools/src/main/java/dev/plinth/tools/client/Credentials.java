package dev.plinth.tools.client;

import dev.plinth.cli.Console;
import java.io.IOException;

/**
 * A user's name and password.
 *
 * @param user may be empty
 * @param password empty if there is none
 */
public record Credentials(String user, String password) {
    /** No user. */
    public static final Credentials NONE = new Credentials("", "");

    /**
     * Splits {@code name:password}. Asks for the password if it is missing.
     *
     * @param passwordFlag the value of the flag for the password. If it is not empty, {@code user}
     *     is taken as the name and is not split
     */
    public static Credentials of(String user, String passwordFlag, Console console)
            throws IOException {
        if (user.isEmpty()) {
            return NONE;
        }
        if (!passwordFlag.isEmpty()) {
            return new Credentials(user, passwordFlag);
        }
        int colon = user.indexOf(':');
        return colon < 0
                ? new Credentials(user, PasswordPrompt.ask(console, "Password: "))
                : new Credentials(user.substring(0, colon), user.substring(colon + 1));
    }
}
