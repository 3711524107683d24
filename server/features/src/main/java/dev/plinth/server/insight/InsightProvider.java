package dev.plinth.server.insight;

import dev.plinth.server.boot.extension.ExtensionProvider;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.clients.api.InsightCalls;
import dev.plinth.server.shared.config.ServerConfig;
import dev.plinth.server.shared.observe.Log;
import dev.plinth.walio.io.Clock;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Gives each member the calls behind {@code du}, {@code top} and {@code doctor}. */
public final class InsightProvider implements ExtensionProvider {
    @Override
    public String module() {
        return "plinth-server-features";
    }

    @Override
    public MemberExtension create(
            ServerConfig config, @Nullable Map<String, String> environment, Clock clock, Log log) {
        return new MemberExtension() {
            @Override
            public void attach(RunningMember member) {
                InsightService service = new InsightService(member.services());
                member.serve(InsightCalls.DU, service::du);
                member.serve(InsightCalls.TOP, service::top);
                member.serve(InsightCalls.DOCTOR, service::doctor);
            }
        };
    }
}
