package dev.plinth.keyspaces.routing;

import dev.plinth.server.boot.EmbeddedMember;
import dev.plinth.server.boot.extension.ClientPorts;
import dev.plinth.server.boot.extension.ExtensionProvider;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.harness.LoopbackPorts;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.LogSink;
import dev.plinth.walio.io.Clock;
import java.io.OutputStream;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** A member in this process, with what an extension sees of it. */
public record CapturedMember(EmbeddedMember embedded, RunningMember running, ClientPorts clients)
        implements AutoCloseable {
    private record Attached(RunningMember member, ClientPorts clients) {}

    private static final ThreadLocal<CompletableFuture<Attached>> WANTED = new ThreadLocal<>();

    /** Does nothing to the members of other tests. */
    public static final class Provider implements ExtensionProvider {
        @Override
        public String module() {
            return "tests";
        }

        @Override
        public @Nullable MemberExtension create(
                ServerConfig config,
                @Nullable Map<String, String> environment,
                Clock clock,
                Log log) {
            CompletableFuture<Attached> wanted = WANTED.get();
            return wanted == null
                    ? null
                    : new MemberExtension() {
                        @Override
                        public void attach(RunningMember member, ClientPorts clients) {
                            wanted.complete(new Attached(member, clients));
                        }
                    };
        }
    }

    static CapturedMember start(Path dir, OutputStream log, String... flags)
            throws StartException, InterruptedException {
        CapturedMember member = begin(dir, log, flags);
        member.embedded.awaitServing(Duration.ofMinutes(1));
        return member;
    }

    /** Does not wait until it serves. */
    static CapturedMember begin(Path dir, OutputStream log, String... flags) throws StartException {
        String peer = "http://127.0.0.1:" + LoopbackPorts.free();
        String client = "http://127.0.0.1:" + LoopbackPorts.free();
        List<String> all =
                new ArrayList<>(
                        List.of(
                                "--data-dir=" + dir,
                                "--listen-client-urls=" + client,
                                "--advertise-client-urls=" + client,
                                "--listen-peer-urls=" + peer,
                                "--initial-advertise-peer-urls=" + peer,
                                "--initial-cluster=default=" + peer));
        all.addAll(List.of(flags));
        LogSink sink =
                new LogSink(
                        InstantSource.system(),
                        ZoneOffset.UTC,
                        new LogSink.Settings(LogLevel.WARN, LogSink.Format.JSON, List.of(log)));
        CompletableFuture<Attached> wanted = new CompletableFuture<>();
        WANTED.set(wanted);
        try {
            EmbeddedMember embedded = EmbeddedMember.start(all, sink, () -> {});
            return new CapturedMember(embedded, wanted.join().member(), wanted.join().clients());
        } finally {
            WANTED.remove();
        }
    }

    long clusterId() {
        return running.services().state().member().clusterId();
    }

    @Override
    public void close() {
        embedded.close();
    }
}
