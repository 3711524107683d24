package dev.plinth.server.boot.extension;

import dev.plinth.server.config.ConfigException;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.Clock;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Creates a module's extension. {@link java.util.ServiceLoader} finds it on the class path. */
public interface ExtensionProvider {
    /** The name of the Maven artifact that contains the extension. */
    String module();

    /**
     * Creates the extension. It is called once, before the first start.
     *
     * @param environment the variables of the process; null for a member inside another program
     * @return null if the flags do not ask for the extension
     */
    @Nullable MemberExtension create(
            ServerConfig config, @Nullable Map<String, String> environment, Clock clock, Log log)
            throws ConfigException;
}
