/** Tests of the audit log. */
@NullMarked
package dev.plinth.server.audit;

import org.jspecify.annotations.NullMarked;
