package dev.plinth.tools.ctl;

import dev.plinth.api.etcdserverpb.KVGrpc;
import dev.plinth.cli.Command;
import dev.plinth.cli.Flag;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.cli.ToolFailure;

/** The command {@code txn}: reads a transaction from the input, and runs it. */
record TxnCommand(CtlContext context) {
    Command command() {
        return new Command("txn [options]", "Txn processes all the requests in one transaction")
                .flags(
                        Flag.bool("interactive", "Input transaction in interactive mode")
                                .withShorthand("i"))
                .does(this::run);
    }

    private void run(ParsedFlags flags) throws ToolFailure {
        flags.requireNoArguments("txn command does not accept argument");
        context.runUnary(
                flags,
                session -> {
                    TxnScript script = new TxnScript(session.console(), flags.isOn("interactive"));
                    session.printer()
                            .txn(session.callWithoutDeadline(KVGrpc.getTxnMethod(), script.read()));
                });
    }
}
