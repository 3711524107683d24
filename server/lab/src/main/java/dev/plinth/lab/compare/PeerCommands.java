package dev.plinth.lab.compare;

import dev.plinth.cli.Command;
import dev.plinth.cli.Console;

/**
 * The commands of {@code plinth bench} that start their own servers. In this package, a
 * <em>peer</em> is such a server under test, such as Plinth or etcd.
 */
public final class PeerCommands {
    private PeerCommands() {}

    /** The commands. They have none of the flags of the other benchmarks. */
    public static Command[] of(Console console) {
        return new Command[] {
            CompareCommand.command(console),
            GoClientCommand.command(console),
            CountsCommand.command(console),
            CtlCommand.command(console),
            RoundTripsCommand.command(console),
            ReplicaCommand.command(console),
            FootprintCommand.command(console),
            IdleCommand.command(console),
            ScaleCommand.command(console),
            WatchesCommand.command(console),
            DisturbanceCommand.command(console),
            CatchUpCommand.command(console),
            StarvationCommand.command(console),
            NeighbourCommand.command(console),
            KubernetesCommand.command(console)
        };
    }
}
