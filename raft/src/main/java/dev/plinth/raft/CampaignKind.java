package dev.plinth.raft;

/** Why a member asks for votes. */
enum CampaignKind {
    /** A pre-vote: find out whether we would win, before we disturb anyone with a higher term. */
    PRE_ELECTION,
    /** A real election. */
    ELECTION,
    /** An election at the leader's request. Members vote although they have a leader. */
    TRANSFER;

    /** The context of vote requests in a leader transfer. */
    static final Bytes TRANSFER_CONTEXT = Bytes.utf8("CampaignTransfer");
}
