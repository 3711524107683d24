package dev.plinth.proxy;

import dev.plinth.cli.Console;
import dev.plinth.cli.ToolFailure;
import dev.plinth.server.boot.discovery.NameService;
import dev.plinth.server.observability.Log;
import dev.plinth.text.Secrets;
import java.util.ArrayList;
import java.util.List;

/**
 * What the commands {@code gateway} and {@code grpc-proxy} need from the process, with helpers that
 * log the start and print failures.
 *
 * @param nameService looks up the DNS records for {@code --discovery-srv}
 * @param arguments the arguments on the process's command line
 * @param enableDebugLog switches the log to the level {@code debug}
 * @param notifyReady tells the program which started this process that it is ready
 */
record ProxyContext(
        Console console,
        Log log,
        NameService nameService,
        List<String> arguments,
        Runnable enableDebugLog,
        Runnable notifyReady) {
    ProxyContext {
        arguments = List.copyOf(arguments);
    }

    /**
     * Logs the command line without its secrets. etcd also begins its log with the command line.
     */
    void logStart() {
        List<String> all = new ArrayList<>();
        all.add("etcd");
        all.addAll(Secrets.hideInArguments(arguments));
        log.info("Running: ", "args", all);
    }

    /**
     * Prints a message on standard output, and returns the exception to throw. This is for the
     * failures that etcd prints there instead of on standard error.
     */
    ToolFailure failOnStdout(String message) {
        console.println(message);
        return ToolFailure.silent(ToolFailure.ERROR);
    }

    /** Prints a message on standard error, and returns the exception to throw. */
    ToolFailure failOnStderr(String message) {
        console.error(message);
        return ToolFailure.silent(ToolFailure.ERROR);
    }
}
