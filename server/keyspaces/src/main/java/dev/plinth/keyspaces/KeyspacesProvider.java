package dev.plinth.keyspaces;

import dev.plinth.server.boot.extension.ExtensionProvider;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.Clock;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Registers the keyspaces as an extension of the server. It is always on, and has no flag. */
public final class KeyspacesProvider implements ExtensionProvider {
    @Override
    public String module() {
        return "plinth-keyspaces";
    }

    @Override
    public MemberExtension create(
            ServerConfig config, @Nullable Map<String, String> environment, Clock clock, Log log) {
        return new KeyspacesExtension();
    }
}
