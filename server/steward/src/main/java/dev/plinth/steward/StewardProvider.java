package dev.plinth.steward;

import dev.plinth.server.boot.extension.ExtensionProvider;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.config.ConfigException;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.observability.Log;
import dev.plinth.steward.statefulset.Pod;
import dev.plinth.walio.io.Clock;
import java.security.SecureRandom;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Gives each member a <em>steward</em>: the controller that repairs and maintains it. Without
 * {@code --autopilot}, {@code --auto-repair} or {@code --stateful-set}, the steward only reports
 * its member's state to the others.
 */
public final class StewardProvider implements ExtensionProvider {
    @Override
    public String module() {
        return "plinth-steward";
    }

    @Override
    public MemberExtension create(
            ServerConfig config, @Nullable Map<String, String> environment, Clock clock, Log log)
            throws ConfigException {
        Pod pod = config.steward().isPod() ? Pod.ofProcess(config, environment, log) : null;
        return new StewardExtension(
                config, new StewardAssembly(config, pod, clock, new SecureRandom(), log));
    }
}
