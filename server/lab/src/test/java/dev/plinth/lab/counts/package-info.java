@NullMarked
package dev.plinth.lab.counts;

import org.jspecify.annotations.NullMarked;
