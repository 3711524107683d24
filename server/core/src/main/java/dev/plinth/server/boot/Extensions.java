package dev.plinth.server.boot;

import dev.plinth.server.boot.extension.ClientPorts;
import dev.plinth.server.boot.extension.ExtensionProvider;
import dev.plinth.server.boot.extension.KeyspaceHost;
import dev.plinth.server.boot.extension.MemberExtension;
import dev.plinth.server.boot.extension.OpenedMember;
import dev.plinth.server.boot.extension.RunningMember;
import dev.plinth.server.boot.extension.StartPlan;
import dev.plinth.server.boot.extension.StartingMember;
import dev.plinth.server.boot.extension.StoreStates;
import dev.plinth.server.config.ConfigException;
import dev.plinth.server.config.ServerConfig;
import dev.plinth.server.lifecycle.StartException;
import dev.plinth.server.observability.Log;
import dev.plinth.server.state.storage.StoredMember;
import dev.plinth.walio.io.Clock;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/**
 * Combines all enabled extensions into one, and passes each call to all of them. An extension is an
 * optional feature, such as the backup. It is enabled if it is on the class path and the flags ask
 * for it.
 */
final class Extensions implements MemberExtension {
    private final List<MemberExtension> all;

    private Extensions(List<MemberExtension> all) {
        this.all = all;
    }

    /**
     * Creates the extensions that the flags ask for.
     *
     * @param environment the variables of the process; null for a member inside another program
     * @throws ConfigException if a flag needs a module that is not on the class path
     */
    static Extensions load(
            ServerConfig config, @Nullable Map<String, String> environment, Clock clock, Log log)
            throws ConfigException {
        List<MemberExtension> all = new ArrayList<>();
        List<String> modules = new ArrayList<>();
        for (ExtensionProvider provider :
                ServiceLoader.load(ExtensionProvider.class, Extensions.class.getClassLoader())) {
            modules.add(provider.module());
            MemberExtension extension = provider.create(config, environment, clock, log);
            if (extension != null) {
                all.add(extension);
            }
        }
        String steward = "plinth-steward";
        requireModule(
                config.clients().auditLog() != null, "--audit-log", "plinth-server-audit", modules);
        requireModule(config.backup().isOn(), "--backup-url", "plinth-server-backup", modules);
        requireModule(config.steward().hasAutopilot(), "--autopilot", steward, modules);
        requireModule(config.steward().repairsItself(), "--auto-repair", steward, modules);
        requireModule(config.steward().isPod(), "--stateful-set", steward, modules);
        return new Extensions(all);
    }

    /**
     * Throws if a flag needs a missing module. The core parses the flags of extensions, and must
     * not ignore one whose module is missing.
     */
    private static void requireModule(
            boolean isFlagSet, String flag, String module, List<String> present)
            throws ConfigException {
        if (isFlagSet && !present.contains(module)) {
            throw new ConfigException(flag + " needs " + module + " on the class path");
        }
    }

    @Override
    public void check(ServerConfig config) throws StartException {
        for (MemberExtension each : all) {
            each.check(config);
        }
    }

    @Override
    public void checkStrictly(@Nullable StoredMember stored, Log log) throws StartException {
        for (MemberExtension each : all) {
            each.checkStrictly(stored, log);
        }
    }

    @Override
    public void release() {
        all.forEach(MemberExtension::release);
    }

    @Override
    public StoreStates storeStates() {
        return all.stream()
                .map(MemberExtension::storeStates)
                .reduce(StoreStates.NONE, StoreStates::and);
    }

    /** Returns the plan of the first extension that has one, or else the plan for a usual start. */
    @Override
    public StartPlan plan(StartingMember member) throws StartException {
        for (MemberExtension each : all) {
            StartPlan plan = each.plan(member);
            if (plan != null) {
                return plan;
            }
        }
        return new StartPlan(/* cluster= */ null, /* forcesNewCluster= */ false);
    }

    @Override
    public void opened(OpenedMember member) throws StartException {
        for (MemberExtension each : all) {
            each.opened(member);
        }
    }

    @Override
    public MemberExtension forKeyspace(KeyspaceHost keyspace) {
        return new Extensions(
                all.stream()
                        .map(each -> each.forKeyspace(keyspace))
                        .filter(Objects::nonNull)
                        .toList());
    }

    /** Attaches all extensions to the replica of a keyspace, which has no client ports. */
    @Override
    public void attach(RunningMember member) throws StartException {
        for (MemberExtension each : all) {
            each.attach(member);
        }
    }

    /** Attaches all extensions to the main store and its client ports. */
    @Override
    public void attach(RunningMember member, ClientPorts clients) throws StartException {
        for (MemberExtension each : all) {
            each.attach(member, clients);
        }
    }

    @Override
    public void start(RunningMember member) throws StartException {
        for (MemberExtension each : all) {
            each.start(member);
        }
    }

    /**
     * Tells all extensions that the cluster knows the member, which now begins to serve clients.
     */
    @Override
    public void announced() {
        all.forEach(MemberExtension::announced);
    }

    /** Counts the clients' operations in the stores that extensions add, which are keyspaces. */
    @Override
    public long operationCount() {
        return all.stream().mapToLong(MemberExtension::operationCount).sum();
    }

    /**
     * Asks all extensions which members are fit to lead, and takes the first set that is not empty.
     */
    @Override
    public CompletionStage<Set<Long>> membersFitToLead() {
        return all.stream()
                .map(MemberExtension::membersFitToLead)
                .reduce(
                        MemberExtension.super.membersFitToLead(),
                        (earlier, later) ->
                                earlier.thenCombine(
                                        later,
                                        (first, second) -> first.isEmpty() ? second : first));
    }

    /**
     * Tells all extensions that the member was removed. Returns whether any of them wants the
     * process to start a new member.
     */
    @Override
    public boolean onRemoved() {
        boolean startsAgain = false;
        for (MemberExtension each : all) {
            startsAgain |= each.onRemoved();
        }
        return startsAgain;
    }

    @Override
    public void stopping(boolean isSignalled) throws InterruptedException {
        for (MemberExtension each : all) {
            each.stopping(isSignalled);
        }
    }

    /**
     * Tells all extensions that the process is about to halt after a failure, without an orderly
     * stop.
     */
    @Override
    public void halting() {
        all.forEach(MemberExtension::halting);
    }
}
