package dev.plinth.tools.print;

import com.google.protobuf.Message;
import dev.plinth.api.etcdserverpb.LeaseGrantResponse;
import dev.plinth.api.etcdserverpb.LeaseKeepAliveResponse;
import dev.plinth.api.etcdserverpb.LeaseLeasesResponse;
import dev.plinth.api.etcdserverpb.LeaseTimeToLiveResponse;
import dev.plinth.api.etcdserverpb.WatchResponse;
import dev.plinth.cli.Console;

/**
 * Prints the responses of {@code ctl} for {@code --write-out=protobuf}: the encoded message,
 * without a newline. For responses about leases it prints only the header, like etcdctl.
 */
final class ProtobufPrinter extends Printer {
    private final Console console;

    ProtobufPrinter(Console console) {
        super("protobuf");
        this.console = console;
    }

    @Override
    void printMessage(Message response) {
        console.write(response.toByteArray());
    }

    @Override
    public void watch(WatchResponse response) {
        // etcdctl leaves out these fields.
        printMessage(
                response.toBuilder().clearWatchId().clearCancelReason().clearFragment().build());
    }

    @Override
    public void leaseGrant(LeaseGrantResponse response) {
        printMessage(response.getHeader());
    }

    @Override
    public void leaseKeepAlive(LeaseKeepAliveResponse response) {
        printMessage(response.getHeader());
    }

    @Override
    public void leaseTimeToLive(LeaseTimeToLiveResponse response, boolean withKeys) {
        printMessage(response.getHeader());
    }

    @Override
    public void leaseList(LeaseLeasesResponse response) {
        printMessage(response.getHeader());
    }
}
