package dev.plinth.tools.diagnostics;

import dev.plinth.api.etcdserverpb.HashKVRequest;
import dev.plinth.api.etcdserverpb.HashKVResponse;
import dev.plinth.api.etcdserverpb.MaintenanceGrpc;
import dev.plinth.api.etcdserverpb.Member;
import dev.plinth.api.etcdserverpb.StatusResponse;
import dev.plinth.cli.ParsedFlags;
import dev.plinth.tools.client.CallFailure;
import dev.plinth.tools.client.EtcdClient;
import java.util.List;

/**
 * Makes the calls of {@link Agreement} to one member.
 *
 * @param isReplica whether the member serves all calls although it is a learner
 */
record AgreementCalls(EtcdClient client, ParsedFlags flags, boolean isReplica)
        implements Agreement.Source {
    @Override
    public StatusResponse status() throws CallFailure {
        return MemberRequests.status(client, flags);
    }

    @Override
    public List<Member> members(StatusResponse status) throws CallFailure {
        return status.getIsLearner() && !isReplica
                ? List.of()
                : EndpointFindings.fetchMembers(client, flags);
    }

    @Override
    public HashKVResponse hash(long revision) throws CallFailure {
        return client.call(
                MaintenanceGrpc.getHashKVMethod(),
                HashKVRequest.newBuilder().setRevision(revision).build(),
                MemberRequests.deadline(flags, /* moreMillis= */ 0));
    }
}
