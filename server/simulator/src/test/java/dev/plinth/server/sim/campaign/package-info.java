/**
 * Runs many seeds of all simulators. {@code .ci/campaign} starts {@link
 * dev.plinth.server.sim.campaign.CampaignCommand}, and {@link
 * dev.plinth.server.sim.campaign.Simulators} lists the simulators.
 */
@NullMarked
package dev.plinth.server.sim.campaign;

import org.jspecify.annotations.NullMarked;
