package dev.plinth.proxy;

import dev.plinth.cli.Command;
import dev.plinth.cli.CommandLine;
import dev.plinth.cli.Console;
import dev.plinth.cli.RawProcessInput;
import dev.plinth.server.boot.discovery.DnsNameService;
import dev.plinth.server.boot.process.LogSetup;
import dev.plinth.server.boot.process.SystemdNotifier;
import dev.plinth.server.clients.listener.SocketLoops;
import dev.plinth.server.handshake.JdkSettings;
import dev.plinth.server.observability.Log;
import dev.plinth.server.observability.LogLevel;
import dev.plinth.server.observability.SinkLoggerFinder;
import java.util.List;

/**
 * The commands {@code plinth server gateway} and {@code plinth server grpc-proxy}, which also work
 * under the name {@code etcd}.
 */
public final class ProxyTool {
    private ProxyTool() {}

    public static void main(String[] arguments) {
        JdkSettings.apply();
        Log log = new Log(SinkLoggerFinder.processSink(), /* name= */ "");
        SinkLoggerFinder.adoptJavaUtilLogging(/* isDebug= */ false);
        LogSetup.writeInBackground(SinkLoggerFinder.processSink());
        Runtime.getRuntime().addShutdownHook(new Thread(log::drain, "last lines"));
        List<String> words = RawProcessInput.arguments(arguments);
        ProxyContext context =
                new ProxyContext(
                        Console.ofProcess(),
                        log,
                        DnsNameService.ofSystem(),
                        words,
                        ProxyTool::enableDebugLog,
                        () -> notifySystemd(log));
        System.exit(run(context));
    }

    /** Runs a command line. Returns the exit code. */
    static int run(ProxyContext context) {
        Command root =
                new Command("etcd", "etcd server")
                        .add(
                                new GatewayCommand(context).command(),
                                new GrpcProxyCommand(context).command());
        // etcd prints errors in the arguments twice.
        return new CommandLine(root, context.console(), /* repeatsErrors= */ true)
                .execute(context.arguments());
    }

    private static void enableDebugLog() {
        SinkLoggerFinder.processSink().setLevel(LogLevel.DEBUG);
        SinkLoggerFinder.adoptJavaUtilLogging(/* isDebug= */ true);
    }

    private static void notifySystemd(Log log) {
        try (SocketLoops sockets = SocketLoops.open(/* loops= */ 1)) {
            SystemdNotifier.notifyReady(
                    System.getenv().getOrDefault("NOTIFY_SOCKET", ""), sockets, log);
        }
    }
}
