package dev.plinth.tools.ctl;

import dev.plinth.cli.Console;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.EtcdClient;
import dev.plinth.tools.print.OutputFormat;
import dev.plinth.tools.print.Printer;
import io.grpc.Deadline;
import io.grpc.MethodDescriptor;
import java.util.concurrent.TimeUnit;

/** A connection to the cluster for one run of a command, with the command's flags and printer. */
final class CtlSession implements AutoCloseable {
    /**
     * Where a command prints its results.
     *
     * @param console receives what the printer prints
     */
    record Output(String format, Printer printer, Console console) {}

    private final ParsedFlags flags;
    private final EtcdClient client;
    private final Output output;
    private final Deadline deadline;

    CtlSession(ParsedFlags flags, EtcdClient client, Output output) {
        this.flags = flags;
        this.client = client;
        this.output = output;
        this.deadline = Deadline.after(flags.nanos("command-timeout"), TimeUnit.NANOSECONDS);
    }

    EtcdClient client() {
        return client;
    }

    Console console() {
        return output.console();
    }

    String format() {
        return output.format();
    }

    Printer printer() {
        return output.printer();
    }

    /** A printer that omits the keys in simple output. */
    Printer valuePrinter() throws ToolFailure {
        return OutputFormat.printer(
                output.format(), flags.isOn("hex"), /* isValueOnly= */ true, output.console());
    }

    /** The command's deadline, set by {@code --command-timeout}. */
    Deadline deadline() {
        return deadline;
    }

    /** Makes a call that fails if the command's deadline passes. */
    <Q, A> A call(MethodDescriptor<Q, A> method, Q request) throws CallFailure {
        return client.call(method, request, deadline);
    }

    /** Makes a call without a time limit. */
    <Q, A> A callWithoutDeadline(MethodDescriptor<Q, A> method, Q request) throws CallFailure {
        return client.call(method, request, /* deadline= */ null);
    }

    @Override
    public void close() {
        client.close();
    }
}
