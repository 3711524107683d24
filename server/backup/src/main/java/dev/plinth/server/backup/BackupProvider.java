package dev.plinth.server.backup;

import dev.plinth.server.boot.extension.ExtensionProvider;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.Clock;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Creates each member's backup extension. It serves the calls of {@code ctl backup}, and makes
 * backups if the flags ask for them.
 */
public final class BackupProvider implements ExtensionProvider {
    @Override
    public String module() {
        return "plinth-server-backup";
    }

    @Override
    public MemberExtension create(
            ServerConfig config, @Nullable Map<String, String> environment, Clock clock, Log log) {
        if (!config.backup().isOn() && config.backup().keyFile() != null) {
            log.warn("there is no backup, because --backup-url is not given");
        }
        return new BackupExtension(
                config.backup(), environment == null ? System.getenv() : environment);
    }
}
