package dev.plinth.server.harness;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.condition.DisabledIfSystemProperty;

/**
 * Leaves a test out under the {@link KeyspaceSwitch}. The tag lets a run that allows no skipped
 * test exclude it.
 */
@Target(ElementType.METHOD)
@Retention(RetentionPolicy.RUNTIME)
@Tag("main-store")
@DisabledIfSystemProperty(named = KeyspaceSwitch.PROPERTY, matches = "true")
public @interface MainStoreOnly {
    /** The intended difference of a keyspace that the test would run into. */
    String value();
}
