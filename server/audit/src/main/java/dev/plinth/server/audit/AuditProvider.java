package dev.plinth.server.audit;

import dev.plinth.server.boot.extension.ExtensionProvider;
import dev.plinth.server.boot.extension.KeyspaceHost;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.walio.io.Clock;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** Gives a member an audit log if the flags ask for one. */
public final class AuditProvider implements ExtensionProvider {
    @Override
    public String module() {
        return "plinth-server-audit";
    }

    @Override
    public @Nullable MemberExtension create(
            ServerConfig config, @Nullable Map<String, String> environment, Clock clock, Log log) {
        Path file = config.clients().auditLog();
        if (file == null) {
            return null;
        }
        return new MemberExtension() {
            // The audit log of the current member. A process may start several members, one after
            // the other.
            private volatile @Nullable AuditLog audit;

            // This stays open between the members, because its folder may be gone by then.
            private volatile @Nullable AuditFile opened;

            @Override
            public void check(ServerConfig config) throws StartException {
                AuditLog.checkWritable(file);
            }

            @Override
            public void release() {
                try (AuditFile _ = opened) {
                    opened = null;
                } catch (IOException e) {
                    log.error("failed to stop", e, "part", "audit log");
                }
            }

            @Override
            public void opened(OpenedMember member) throws StartException {
                AuditFile target = opened;
                if (target == null) {
                    target = AuditLog.open(file, config.log().rotation(), clock);
                    opened = target;
                }
                AuditLog started = AuditLog.start(target, member.context().metrics(), clock, log);
                member.parts().onClose("audit log", started);
                audit = started;
            }

            @Override
            public void attach(RunningMember member) {
                Objects.requireNonNull(audit).observe(member.services(), AuditQueue.MAIN);
            }

            @Override
            public void halting() {
                // A process that halts after a failure closes no parts, so write the last lines
                // here.
                Objects.requireNonNull(audit).close();
            }

            @Override
            public MemberExtension forKeyspace(KeyspaceHost keyspace) {
                AuditLog shared = Objects.requireNonNull(audit);
                return new MemberExtension() {
                    @Override
                    public void attach(RunningMember replica) {
                        shared.observe(replica.services(), keyspace.name());
                    }
                };
            }
        };
    }
}
