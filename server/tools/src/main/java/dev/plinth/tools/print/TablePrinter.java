package dev.plinth.tools.print;

import dev.plinth.api.etcdserverpb.MemberListResponse;
import dev.plinth.cli.Console;
import java.util.List;

/**
 * Prints the responses of {@code ctl} for {@code --write-out=table}. Only the lists of members and
 * of endpoints support this format.
 */
final class TablePrinter extends Printer {
    private final Console console;

    TablePrinter(Console console) {
        super("table");
        this.console = console;
    }

    @Override
    public void memberList(MemberListResponse response) {
        draw(Rows.MEMBER_HEADERS, response.getMembersList().stream().map(Rows::member).toList());
    }

    @Override
    public void endpointHealth(List<EndpointHealth> responses) {
        draw(Rows.HEALTH_HEADERS, responses.stream().map(Rows::health).toList());
    }

    @Override
    public void endpointStatus(List<EndpointStatus> responses) {
        draw(Rows.STATUS_HEADERS, responses.stream().map(Rows::status).toList());
    }

    @Override
    public void endpointHash(List<EndpointHash> responses) {
        draw(Rows.HASH_HEADERS, responses.stream().map(Rows::hash).toList());
    }

    private void draw(List<String> headers, List<List<String>> rows) {
        console.print(Table.draw(headers, rows));
    }
}
