package dev.plinth.server.replication.leadership;

import dev.plinth.raft.BasicStatus;
import dev.plinth.raft.Bytes;
import dev.plinth.raft.ConfState;
import dev.plinth.raft.Message;
import dev.plinth.raft.MessageType;
import dev.plinth.raft.RaftException;
import dev.plinth.raft.RawNode;
import dev.plinth.raft.Role;
import dev.plinth.raft.SoftState;
import dev.plinth.server.state.cluster.Quorum;
import java.util.List;
import java.util.function.LongPredicate;

/**
 * Replaces a leader whose process has ended, without waiting for the election timeout.
 *
 * <p>The transport notices a crashed process within milliseconds, because its connections close and
 * its address refuses new ones. It reports that to {@link #onProcessEnded}, and the followers then
 * forget the leader. From then on they vote for other candidates, and new proposals wait for the
 * new leader instead of being sent to the old one and lost. The followers campaign one after
 * another, so that they do not split the votes. Members that have finished their warm-up go before
 * those that are still <em>cold</em>.
 *
 * <p>The report can be wrong. If only this member got it, it follows the leader again after the
 * next heartbeat, and the other members do not vote against a leader that they hear. If all got it,
 * the old leader lives on beside the new one and may renew leases. A new Plinth leader extends the
 * leases enough to cover that, but an etcd does not. So until the election timeout, this member
 * only votes for candidates whose requests are marked as coming from Plinth ({@link
 * #withPlinthMark}).
 *
 * <p>A raft group that has just started has no leader either. After {@link #campaignAtStart}, its
 * members also campaign one after another.
 *
 * <p>A learner never campaigns, so raft lets it believe in its last leader for ever. This class
 * makes it give up a leader that is silent for the election timeout, as a voter does.
 *
 * <p>Only the raft loop uses this.
 */
public final class FastFailover {
    /** The time between the campaigns of two members that follow each other in the order. */
    private static final int TICKS_APART = 2;

    /** The multiplier of the hash in {@link #rank}. */
    private static final long GOLDEN_RATIO = 0x9E3779B97F4A7C15L;

    /**
     * Marks a request for votes as coming from Plinth, whose new leader makes the leases outlast
     * the old leader's renewals. It is sent in the request's {@code context} field. etcd ignores
     * every value there except the one for a transfer of the leadership.
     */
    private static final Bytes PLINTH_MARK = Bytes.utf8("OutlastsOldLeader");

    private final boolean usesPreVote;
    private final int electionTicks;

    /**
     * Shuffles the order of the campaigns. Without a call of {@link #varyCampaignOrderBy}, it is 0,
     * and members campaign in the order of their IDs.
     */
    private long orderSeed;

    /**
     * How many ticks are left of the election timeout after this member has given up its leader
     * early.
     */
    private int earlyLossTicksLeft;

    /** Ticks until this member campaigns; 0 if it does not plan to. */
    private int ticksUntilCampaign;

    /** Whether the first campaign after the start has yet to be planned. */
    private boolean needsFirstCampaign;

    /** For how many ticks this learner has not heard from a leader. */
    private int silentTicks;

    /**
     * @param usesPreVote whether this member asks the others before it starts a new term. If not,
     *     it waits for the election timeout, because a campaign after a wrong report would depose
     *     the leader.
     */
    public FastFailover(boolean usesPreVote, int electionTicks) {
        this.electionTicks = electionTicks;
        this.usesPreVote = usesPreVote;
    }

    /**
     * Gives this raft group its own order of campaigns, derived from its ID. This is for keyspaces,
     * where many groups lose their leaders together; the different orders spread the new leaders.
     * It also enables {@link #admitRivalRequest}: the many elections compete for cores and disks,
     * so one campaign may still be running when the next member's begins.
     */
    public void varyCampaignOrderBy(long groupId) {
        // The lowest bit is set, because 0 would mean that this method was not called.
        orderSeed = groupId | 1;
    }

    /**
     * Lets this member campaign in its turn as soon as it is in contact with a majority, unless it
     * has heard of a leader or a candidate by then. If the group has a leader, the others refuse.
     */
    public void campaignAtStart() {
        needsFirstCampaign = usesPreVote;
    }

    /** Plans the campaign of {@link #campaignAtStart}. Call this before each {@link #tick}. */
    public void planFirstCampaign(RawNode node, ConfState members, LongPredicate isInContact) {
        if (!needsFirstCampaign) {
            return;
        }
        List<Long> present = members.voters().stream().filter(isInContact::test).toList();
        if (!isWithoutLeader(node)) {
            needsFirstCampaign = false;
        } else if (Quorum.isMajority(present.size(), members.voters().size())) {
            // Members that start together do not know yet which of them are cold.
            planCampaign(node, present, id -> isBefore(id, node.basicStatus().id()));
        }
    }

    /**
     * Starts the election timeout of {@link #hasLostLeaderEarly}, and schedules this member's
     * campaign.
     *
     * @param goesFirst whether a candidate campaigns before this member
     */
    private void planCampaign(RawNode node, List<Long> candidates, LongPredicate goesFirst) {
        needsFirstCampaign = false;
        earlyLossTicksLeft = electionTicks;
        if (usesPreVote && candidates.contains(node.basicStatus().id())) {
            long earlier = candidates.stream().filter(goesFirst::test).count();
            // The first member in the order campaigns at the next tick.
            ticksUntilCampaign = 1 + TICKS_APART * Math.toIntExact(earlier);
        }
    }

    private boolean isBefore(long id, long other) {
        return Long.compareUnsigned(rank(id), rank(other)) < 0;
    }

    /** A member's place in the order of the campaigns. The lowest unsigned value goes first. */
    private long rank(long id) {
        if (orderSeed == 0) {
            return id;
        }
        long mixed = (id ^ orderSeed) * GOLDEN_RATIO;
        return (mixed ^ (mixed >>> Integer.SIZE)) * GOLDEN_RATIO;
    }

    /**
     * Handles a rival's request so that two campaigns do not split the votes. This only has an
     * effect after {@link #varyCampaignOrderBy}. A member cancels its planned campaign if a rival
     * is already campaigning with a log that is at least as long. If both are campaigning, the one
     * that is first in the order ignores the other's pre-vote, unless the other has the longer log.
     *
     * @return whether raft may see this request for a vote or pre-vote
     */
    public boolean admitRivalRequest(RawNode node, Message request) {
        if (orderSeed == 0 || !(hasLostLeaderEarly() || needsFirstCampaign)) {
            return true;
        }
        if (request.index() >= node.lastIndex()) {
            ticksUntilCampaign = 0;
            needsFirstCampaign = false;
        }
        BasicStatus own = node.basicStatus();
        Role role = own.softState().role();
        if (request.type() != MessageType.PRE_VOTE
                || role == Role.FOLLOWER
                || role == Role.LEADER
                || request.index() > node.lastIndex()
                || isBefore(request.from(), own.id())) {
            return true;
        }
        if (role == Role.PRE_CANDIDATE) {
            // Ask for pre-votes again: the rival may still have followed the old leader when the
            // first request arrived.
            try {
                node.campaign();
            } catch (RaftException _) {
                return true;
            }
        }
        return false;
    }

    /**
     * Handles the report that a member's process has ended. If that member is the leader, forgets
     * it and plans a campaign.
     *
     * @param isCold whether a member is still warming up
     */
    public void onProcessEnded(
            RawNode node,
            long memberId,
            ConfState members,
            LongPredicate isInContact,
            LongPredicate isCold) {
        if (node.basicStatus().softState().lead() != memberId) {
            return;
        }
        node.forgetLeader();
        long localId = node.basicStatus().id();
        // Warm voters go before cold ones. But a cold member gives up its place only to a warm
        // voter that is connected.
        LongPredicate goesFirst =
                isCold.test(localId)
                        ? id -> isBefore(id, localId) || (!isCold.test(id) && isInContact.test(id))
                        : id -> isBefore(id, localId) && !isCold.test(id);
        planCampaign(
                node, members.voters().stream().filter(id -> id != memberId).toList(), goesFirst);
    }

    /**
     * Counts down the timers, and returns whether this member should campaign now. Call this once
     * per tick.
     */
    public boolean tick(RawNode node) {
        if (hasLostLeaderEarly()) {
            earlyLossTicksLeft =
                    node.basicStatus().softState().lead() == 0 ? earlyLossTicksLeft - 1 : 0;
        }
        if (ticksUntilCampaign == 0) {
            return false;
        }
        ticksUntilCampaign--;
        return ticksUntilCampaign == 0 && isWithoutLeader(node);
    }

    /** Notes a message, so that a learner knows whether its leader is silent. */
    public void onMessage(Message message) {
        switch (message.type()) {
            case APP, HEARTBEAT, SNAP -> silentTicks = 0;
            default -> {}
        }
    }

    /** Lets a learner forget a silent leader. Call this once per tick. */
    public void forgetIfSilent(RawNode node, ConfState members) {
        if (members.learners().contains(node.basicStatus().id()) && ++silentTicks > electionTicks) {
            silentTicks = 0;
            node.forgetLeader();
        }
    }

    /** Whether one of the next ticks may start a campaign that does not wait for the timeout. */
    public boolean plansCampaign() {
        return ticksUntilCampaign > 0 || needsFirstCampaign;
    }

    /**
     * Whether this member has given up its leader early, and the election timeout is not over yet.
     */
    public boolean hasLostLeaderEarly() {
        return earlyLossTicksLeft > 0;
    }

    /**
     * Whether raft may see this request for a vote or pre-vote. While {@link #hasLostLeaderEarly}
     * is true, the request must have a context: Plinth's mark, or that of a transfer.
     */
    public boolean mayConsider(Message request) {
        return !hasLostLeaderEarly() || request.context().length() > 0;
    }

    /**
     * Returns this member's request for a vote or pre-vote with the mark that {@link #mayConsider}
     * looks for. A request that already has a context keeps it.
     */
    public static Message withPlinthMark(Message request) {
        return request.context().length() > 0
                ? request
                : request.toBuilder().context(PLINTH_MARK).build();
    }

    /** Whether no leader is known and no election of this member is running. */
    public static boolean isWithoutLeader(RawNode node) {
        SoftState softState = node.basicStatus().softState();
        return softState.lead() == 0 && softState.role() == Role.FOLLOWER;
    }
}
