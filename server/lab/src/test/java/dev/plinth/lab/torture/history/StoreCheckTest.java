package dev.plinth.lab.torture.history;

import static org.assertj.core.api.Assertions.assertThat;

import dev.plinth.lab.torture.history.Operation.Change;
import dev.plinth.lab.torture.history.Operation.Outcome;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Checks possible and impossible histories of a store. */
class StoreCheckTest {
    private static final KeyVersion ABSENT = KeyVersion.absent("k");

    private final Violations violations = new Violations();
    private final ChangeLog log = new ChangeLog(violations);
    private final List<Operation> history = new ArrayList<>();
    private int clients;

    private Operation add(
            long begin,
            long end,
            Outcome outcome,
            long revision,
            List<Observation> observations,
            List<Change> changes) {
        Operation operation =
                new Operation(
                        ++clients,
                        "m1",
                        "call",
                        begin,
                        end,
                        outcome,
                        revision,
                        false,
                        observations,
                        changes,
                        "");
        history.add(operation);
        return operation;
    }

    private void write(long begin, long end, long value, long revision) {
        add(begin, end, Outcome.DONE, revision, List.of(), List.of(new Change("k", value, 0)));
    }

    private void writeWithout(Outcome outcome, long begin, long end, long value) {
        add(begin, end, outcome, 0, List.of(), List.of(new Change("k", value, 0)));
    }

    private void read(long begin, long end, KeyVersion item, long revision) {
        add(begin, end, Outcome.DONE, revision, List.of(new Observation.Key(item)), List.of());
    }

    /** Gives the key one of these values at each revision from 2 on; 0 deletes it. */
    private void values(long... values) {
        KeyVersion item = ABSENT;
        for (int i = 0; i < values.length; i++) {
            long revision = i + 2L;
            item =
                    values[i] == 0
                            ? KeyVersion.deletion("k", revision)
                            : item.afterPut(values[i], revision, 0);
            log.recordRevision("m1", revision, List.of(item), 100 * revision);
            item = item.exists() ? item : ABSENT;
        }
    }

    private List<String> found() {
        new StoreCheck(log, history, violations).run();
        return violations.kept().stream().map(each -> each.promise() + ": " + each.text()).toList();
    }

    private static KeyVersion first(long value) {
        return ABSENT.afterPut(value, 2, 0);
    }

    @Test
    void acceptsCallsOneAfterTheOther() {
        values(7, 8);
        read(0, 10, ABSENT, 1);
        write(20, 30, 7, 2);
        read(40, 50, first(7), 2);
        write(60, 70, 8, 3);
        read(80, 90, first(7).afterPut(8, 3, 0), 3);
        assertThat(found()).isEmpty();
    }

    @Test
    void acceptsConcurrentCallsInAnyOrder() {
        values(7, 8);
        write(0, 100, 8, 3);
        write(10, 90, 7, 2);
        read(20, 80, ABSENT, 1);
        read(20, 80, first(7).afterPut(8, 3, 0), 3);
        read(30, 85, first(7), 2);
        assertThat(found()).isEmpty();
    }

    @Test
    void reportsAReadThatMissesAFinishedWrite() {
        values(7);
        write(0, 10, 7, 2);
        read(20, 30, ABSENT, 1);
        assertThat(found()).singleElement().asString().contains("stale read");
    }

    @Test
    void reportsAReadThatIsOlderThanAPreviousRead() {
        values(7);
        writeWithout(Outcome.UNKNOWN, 0, 100, 7);
        read(10, 20, first(7), 2);
        read(30, 40, ABSENT, 1);
        assertThat(found()).singleElement().asString().contains("stale read");
    }

    @Test
    void serializableReadMayBeStaleButNotWrong() {
        values(7);
        write(0, 10, 7, 2);
        history.add(
                new Operation(
                        9,
                        "m2",
                        "get",
                        20,
                        30,
                        Outcome.DONE,
                        1,
                        true,
                        List.of(new Observation.Key(ABSENT)),
                        List.of(),
                        ""));
        assertThat(found()).isEmpty();
        history.add(
                new Operation(
                        9,
                        "m2",
                        "get",
                        20,
                        30,
                        Outcome.DONE,
                        2,
                        true,
                        List.of(new Observation.Key(ABSENT)),
                        List.of(),
                        ""));
        assertThat(found()).singleElement().asString().contains("saw k absent");
    }

    @Test
    void reportsAReadOfAValueFromAnotherRevision() {
        values(7, 8);
        write(0, 10, 7, 2);
        write(20, 30, 8, 3);
        read(40, 50, first(7), 3);
        assertThat(found()).singleElement().asString().contains("saw k = #7");
    }

    @Test
    void reportsALostWrite() {
        values(7);
        write(0, 10, 7, 2);
        write(20, 30, 8, 3);
        assertThat(found()).singleElement().asString().contains("an acknowledged write is kept");
    }

    @Test
    void reportsAWriteThatWasReplacedByAnother() {
        values(7, 9);
        write(0, 10, 7, 2);
        write(20, 30, 8, 3);
        writeWithout(Outcome.UNKNOWN, 0, 10, 9);
        assertThat(found()).singleElement().asString().contains("changed something else");
    }

    @Test
    void acceptsAWriteOfUnknownOutcomeWithAndWithoutEffect() {
        values(7, 8);
        writeWithout(Outcome.UNKNOWN, 0, 10, 7);
        writeWithout(Outcome.UNKNOWN, 0, 10, 9);
        write(20, 30, 8, 3);
        assertThat(found()).isEmpty();
    }

    @Test
    void measuresHowLateAWriteTookEffect() {
        values(8, 7);
        writeWithout(Outcome.UNKNOWN, 0, 10, 7);
        write(150, 300, 8, 2);
        StoreCheck check = new StoreCheck(log, history, violations);
        check.run();
        assertThat(violations.kept()).isEmpty();
        assertThat(check.lateWrites()).isOne();
        assertThat(check.lateWriteNanosMax()).isEqualTo(140);
    }

    @Test
    void reportsAWriteThatTookEffectBeforeItBegan() {
        values(7, 8);
        write(0, 10, 8, 3);
        writeWithout(Outcome.UNKNOWN, 20, 30, 7);
        assertThat(found()).singleElement().asString().contains("which was seen before it began");
    }

    @Test
    void reportsAWriteThatTookEffectTwice() {
        values(7, 8, 7);
        writeWithout(Outcome.UNKNOWN, 0, 10, 7);
        write(0, 10, 8, 3);
        assertThat(found()).singleElement().asString().contains("a write takes effect once");
    }

    @Test
    void reportsARefusedWriteThatTookEffect() {
        values(8, 7);
        writeWithout(Outcome.REFUSED, 0, 10, 7);
        write(20, 30, 8, 2);
        assertThat(found())
                .singleElement()
                .asString()
                .contains("a refused write never takes effect");
    }

    @Test
    void reportsAChangeThatNobodyAskedFor() {
        values(7, 66);
        write(0, 10, 7, 2);
        assertThat(found()).singleElement().asString().contains("nobody asked for");
    }

    @Test
    void reportsTwoWritesWithTheSameRevision() {
        values(7);
        write(0, 10, 7, 2);
        write(0, 10, 8, 2);
        assertThat(found()).singleElement().asString().contains("the same revision");
    }

    @Test
    void unansweredDeletionExplainsOnlyOneDeletion() {
        values(7, 0, 8, 0);
        write(0, 10, 7, 2);
        write(20, 30, 8, 4);
        add(5, 25, Outcome.UNKNOWN, 0, List.of(), List.of(new Change("k", 0, 0)));
        assertThat(found()).singleElement().asString().contains("nobody asked for");
        add(5, 25, Outcome.UNKNOWN, 0, List.of(), List.of(new Change("k", 0, 0)));
        assertThat(new ArrayList<>(found())).hasSize(1);
    }

    @Test
    void reportsAConditionalWriteWhoseConditionWasFalse() {
        values(7, 8);
        write(0, 10, 7, 2);
        add(
                20,
                30,
                Outcome.DONE,
                3,
                List.of(new Observation.Key(ABSENT)),
                List.of(new Change("k", 8, 0)));
        assertThat(found()).singleElement().asString().contains("saw k absent");
    }

    @Test
    void reportsAConditionThatWasWronglyCalledFalse() {
        values(7);
        write(0, 10, 7, 2);
        add(20, 30, Outcome.DONE, 2, List.of(new Observation.ChangedSince("k", 2)), List.of());
        assertThat(found()).singleElement().asString().contains("which it had not");
    }

    @Test
    void reportsAListThatLacksAKey() {
        values(7);
        write(0, 10, 7, 2);
        List<KeyVersion> all = List.of(first(7));
        add(
                20,
                30,
                Outcome.DONE,
                2,
                List.of(new Observation.Keys("", 1, Observation.digest(all))),
                List.of());
        assertThat(found()).isEmpty();
        add(20, 30, Outcome.DONE, 2, List.of(new Observation.Keys("k", 0, 0)), List.of());
        assertThat(found()).singleElement().asString().contains("listed 0 keys");
    }

    @Test
    void digestDependsOnEveryField() {
        KeyVersion item = first(7);
        assertThat(Observation.digest(List.of(item)))
                .isNotEqualTo(Observation.digest(List.of(item.afterPut(7, 3, 0))))
                .isNotEqualTo(Observation.digest(List.of(item.afterPut(8, 2, 0))));
        assertThat(new Observation.Key(item).contradiction(new TreeMap<>())).isNotNull();
    }

    @Test
    void reportsAWatcherThatSkipsOrRepeatsARevision() {
        log.recordRevision("m1", 2, List.of(first(7)), 0);
        log.recordRevision("m2", 3, List.of(first(7).afterPut(8, 3, 0)), 0);
        assertThat(violations.kept()).singleElement().asString().contains("with a gap");
        log.recordRevision("m1", 2, List.of(first(7)), 0);
        assertThat(violations.kept().getLast().text()).contains("again or out of order");
    }

    @Test
    void reportsWatchersThatDisagree() {
        log.recordRevision("m1", 2, List.of(first(7)), 0);
        log.recordRevision("m2", 2, List.of(first(8)), 0);
        assertThat(violations.kept())
                .singleElement()
                .asString()
                .contains("all watchers report the same changes");
    }

    @Test
    void findsAReadThatMissesAnEventWhileTheWriteIsStillOpen() {
        values(7);
        write(0, 300, 7, 2);
        read(150, 160, ABSENT, 1);
        read(210, 220, ABSENT, 1);
        assertThat(found())
                .singleElement()
                .asString()
                .startsWith("a call reflects earlier watch events: the watcher at m1");
    }
}
