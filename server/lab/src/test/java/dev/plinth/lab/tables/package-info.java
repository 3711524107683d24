@NullMarked
package dev.plinth.lab.tables;

import org.jspecify.annotations.NullMarked;
