package com.example;

import org.junit.jupiter.api.Test;

/** The test of a project without plinth-testing. Its report has the project's class path. */
class EmptyTest {
    @Test
    void runs() {}
}
