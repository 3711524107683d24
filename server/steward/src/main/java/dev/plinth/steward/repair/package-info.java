/**
 * {@code --auto-repair}: a member with damaged files rejoins its cluster with a new id.
 *
 * <ol>
 *   <li>The {@link dev.plinth.steward.repair.Scrub}, or any other reader, finds damage.
 *   <li>The member restarts, once the others can do without it.
 *   <li>At its start, it asks another member to replace it ({@link
 *       dev.plinth.steward.repair.Rejoin}).
 *   <li>That member's steward removes the damaged member, and adds a learner ({@code RepairRules}).
 *   <li>The damaged member moves its files aside, starts as that learner, and promotes itself when
 *       it has caught up.
 * </ol>
 *
 * <p>The damaged files may have lost entries that the member acknowledged, and votes that it gave.
 * With its old id, it could acknowledge and vote again as if it still had them.
 */
@NullMarked
package dev.plinth.steward.repair;

import org.jspecify.annotations.NullMarked;
