@NullMarked
package dev.plinth.lab.bench;

import org.jspecify.annotations.NullMarked;
