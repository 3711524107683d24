package dev.plinth.mvcc.buffer;

import org.openjdk.jcstress.annotations.Actor;
import org.openjdk.jcstress.annotations.Expect;
import org.openjdk.jcstress.annotations.JCStressTest;
import org.openjdk.jcstress.annotations.Outcome;
import org.openjdk.jcstress.annotations.State;
import org.openjdk.jcstress.infra.results.II_Result;

/**
 * Watches read the history up to the published revision while the apply thread appends the next
 * ones. Each revision has one entry, so its number is also the number of entries up to it. The
 * first result is how often a watch got another number of entries. The second is how often the last
 * of them seemed to belong to another revision.
 */
@JCStressTest
@Outcome(id = "0, 0", expect = Expect.ACCEPTABLE)
@Outcome(expect = Expect.FORBIDDEN, desc = "not exactly the published entries")
@State
public class RevisionSegmentStress {
    /** One try would rarely meet the few instructions in which a revision begins. */
    private static final int REVISIONS = RevisionSegment.ENTRIES_MAX;

    private final RevisionSegment segment = new RevisionSegment(1, 0, REVISIONS, REVISIONS);
    private volatile int published;

    /** Revision 1 is published. */
    public RevisionSegmentStress() {
        append(1);
    }

    private void append(int revision) {
        segment.append(revision, false, 1);
        published = revision;
    }

    @Actor
    public void write() {
        for (int revision = 2; revision <= REVISIONS; revision++) {
            append(revision);
        }
    }

    @Actor
    public void read(II_Result result) {
        int revision;
        do {
            revision = published;
            if (segment.entryCountUpTo(revision) != revision) {
                result.r1++;
            }
            if (segment.mainRevision(revision - 1) != revision) {
                result.r2++;
            }
        } while (revision < REVISIONS);
    }
}
