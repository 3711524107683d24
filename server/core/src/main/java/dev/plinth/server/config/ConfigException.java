package dev.plinth.server.config;

/**
 * The settings are readable but invalid. The process logs {@code failed to verify flags} with this
 * message and exits with code 1.
 */
public final class ConfigException extends Exception {
    private static final long serialVersionUID = 1L;

    public ConfigException(String message) {
        super(message);
    }

    static void refuseIf(boolean isInvalid, String message) throws ConfigException {
        if (isInvalid) {
            throw new ConfigException(message);
        }
    }
}
