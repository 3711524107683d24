package dev.plinth.server.audit;

import dev.plinth.server.boot.extension.ExtensionProvider;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.shared.config.ServerConfig;
import dev.plinth.server.shared.lifecycle.StartException;
import dev.plinth.server.shared.observe.Log;
import dev.plinth.walio.io.Clock;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Gives a member an audit log if the flags ask for one. */
public final class AuditProvider implements ExtensionProvider {
    @Override
    public String module() {
        return "plinth-server-features";
    }

    @Override
    public @Nullable MemberExtension create(
            ServerConfig config, @Nullable Map<String, String> environment, Clock clock, Log log) {
        Path file = config.clients().auditLog();
        if (file == null) {
            return null;
        }
        return new MemberExtension() {
            @Override
            public void attach(RunningMember member) throws StartException {
                AuditLog audit =
                        AuditLog.start(
                                file, config.log().rotation(), member.services(), clock, log);
                member.opened().parts().onClose("audit log", audit);
            }
        };
    }
}
