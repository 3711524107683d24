package dev.plinth.launcher.inplace;

import java.util.ArrayList;
import java.util.List;

/** Gives every kind of name and file to the flags that take a path. */
class PathsBesideEtcdIT extends BesideEtcd {
    private static final String LATIN_1 = "$'donn\\xe9es'";
    private static final String NOT_UTF_8 = "not (valid )?UTF-8.*rename";

    /** With one core, a member skips its warm-up. etcd 3.5 must be able to read its files. */
    private static final String START =
            "export PLINTH_SERVER_OPTS=-XX:ActiveProcessorCount=1 ETCD_COMPAT_VERSION=3.5\n";

    /** The uses of the folder {@code $dir}, which has the certificates and a snapshot. */
    private static final List<Scenario> USES =
            List.of(
                    new Scenario(
                            "member",
                            START
                                    + """
                                    flags=(--data-dir "${data:-$dir}/new/data/" --wal-dir "${wal:-$dir}/wal")
                                    flags+=(--listen-client-urls "$URL,$SECURE_URL" --cert-file "$dir/$CERT" --key-file "$dir/$KEY"
                                      --trusted-ca-file "$dir/$CA" --client-crl-file "$dir/revoked.pem")
                                    # The log's relative path is a URL.
                                    [[ $dir == /* ]] && log=$dir/log || log=${dir//%/%25}/log
                                    [[ $dir == *,* ]] || flags+=(--log-outputs "stderr,$log"
                                      --auth-token "jwt,sign-method=HS256,priv-key=$dir/$KEY")
                                    serve "${flags[@]}"
                                    URL=$SECURE_URL client --cacert "$FILES/$CA" --cert "$FILES/$CERT" --key "$FILES/$KEY" put key value
                                    stop
                                    (cd "$WORK" && find . -name log -o -name db -o -name '*.wal' | sort)
                                    ETCD=$PEERS/etcd serve "${flags[@]}"
                                    client get key
                                    """),
                    new Scenario(
                            "ctl",
                            """
                            export ETCDCTL_CACERT=$dir/$CA
                            run "$ETCDCTL" --endpoints "$SECURE_TARGET" --cert "$dir/$CERT" --key "$dir/$KEY" \\
                              --dial-timeout 30s snapshot save "$dir/saved.db" >/dev/null
                            test -s "$dir/saved.db"
                            """),
                    new Scenario(
                            "util",
                            """
                            run "$ETCDUTL" snapshot restore "$dir/snapshot.db" --data-dir "${data:-$dir}/restored"
                            (cd "$WORK" && find . -name db -o -name '*.wal' | sort)
                            """));

    /** Names that a shell, a URL, a class path or a list gives a meaning. */
    private static final List<Scenario> NAMES =
            List.of(
                    new Scenario("blanks and quotes", "name=$' a \\'b\\' \"c\" * [d] \\\\n $e '"),
                    new Scenario("colon and comma", "name='a:b,c;d'"),
                    new Scenario("parts of a URL", "name='a%20b%zz+c#d?e&f'"),
                    new Scenario("newline", "name=$'a\\nb\\n'"),
                    new Scenario("UTF-8", "name=$'gr\\xc3\\xb6\\xc3\\x9fe \\xef\\xbf\\xbd'"),
                    new Scenario("emoji", "name=$'\\xf0\\x9f\\x90\\xa7'"));

    private static Scenario folder(String name, String setUp) {
        return new Scenario(name, "fill() { mkdir -p \"$1\"; cp \"$FILES\"/* \"$1\"; }\n" + setUp);
    }

    private static List<Scenario> folders() {
        List<Scenario> all = new ArrayList<>();
        for (Scenario name : NAMES) {
            all.add(
                    folder(
                            name.name(),
                            name.script() + "; dir=$WORK/$name; fill \"$dir\"; export LC_ALL=C"));
        }
        all.add(folder("relative", "dir=.//@a%20b/./; fill $dir"));
        all.add(
                folder(
                        "link to Latin-1",
                        "fill " + LATIN_1 + "; dir=$WORK/link; ln -s donn* $dir"));
        // etcd needs both meanings of the path to exist, and cannot open such a log again.
        all.add(
                folder(
                        "dots after a link",
                        "fill a/b; mkdir -p a/c b/new/data; ln -s a/c link; dir=link/../b wal=."));
        all.add(folder("current directory in Latin-1", "fill " + LATIN_1 + "; cd donn*; dir=."));
        all.add(
                folder(
                        "current directory behind a link",
                        "fill " + LATIN_1 + "/a; ln -s donn* link; cd link/a; dir=../a"));
        all.add(
                folder(
                        "unreadable current directory",
                        "fill a; cd a; chmod 300 .; dir=. wal=$WORK; as_nobody"));
        // etcd makes the path of a folder absolute to see whether it can write there.
        all.add(
                folder(
                        "current directory in a closed one",
                        "fill a/b; cd a/b; chmod 0 ..; dir=. data=$WORK wal=$WORK; as_nobody"));
        all.add(
                folder(
                        "closed current directory",
                        "dir=$WORK/a; fill a; mkdir b; cd b; chmod 0 .; as_nobody"));
        // The launcher's shell warns before its first line runs, so etcd gets that one line too.
        all.add(
                folder(
                        "deleted current directory",
                        """
                        dir=$WORK/a; fill a; mkdir b; cd b; rmdir ../b
                        [ -n "$PLINTH" ] || wrap+=(sh -c 'exec "$@"' sh)
                        """));
        return all;
    }

    /** Each flag by itself, because nothing may be created before the last one is checked. */
    private static List<Scenario> refusals() {
        List<String> commands = new ArrayList<>();
        for (String flag :
                List.of(
                        "data-dir=$dir/data",
                        "wal-dir=$dir/wal",
                        "log-outputs=$dir/log",
                        "log-outputs=log,donn%E9es/log",
                        "client-crl-file=$dir/revoked.pem",
                        "auth-token=jwt,sign-method=HS256,priv-key=$dir/$KEY",
                        "peer-cert-file=$dir/$CERT --peer-key-file=$dir/$KEY")) {
            commands.add("serve --" + flag);
        }
        commands.addAll(
                List.of(
                        "serve --name $dir --initial-cluster $dir=$PEER_URL",
                        "ETCD_DATA_DIR=$dir/data serve",
                        "configuration >$dir/yaml; ETCD_CONFIG_FILE=$dir/yaml launch $ETCD",
                        "run $ETCDCTL --endpoints $TARGET snapshot save $dir/saved.db",
                        "run $ETCDCTL --endpoints $TARGET --cacert $dir/$CA get key",
                        "ETCDCTL_CACERT=$dir/$CA run $ETCDCTL --endpoints $TARGET get key",
                        "run $ETCDUTL snapshot status $dir/snapshot.db",
                        "run $ETCDUTL snapshot restore $FILES/snapshot.db --data-dir $dir/data",
                        // Every failed restore leaves this mark.
                        "if_plinth install -D /dev/null data/restore.unfinished; run $ETCDUTL snapshot restore $FILES/snapshot.db --data-dir data --wal-dir $dir/wal",
                        "if_plinth run $PLINTH bolt compact -o $dir/copy $FILES/snapshot.db",
                        "if_plinth run $PLINTH dump-db list-bucket $dir/snapshot.db",
                        "if_plinth run $PLINTH dump-logs $dir",
                        "if_plinth run $PLINTH disk check $dir",
                        "if_plinth serve --audit-log $dir/audit",
                        "if_plinth serve --backup-url file://$WORK/donn%E9es"));
        Scenario folder = folder("Latin-1", "dir=" + LATIN_1 + "; fill $dir");
        return commands.stream()
                .map(each -> folder.then(new Scenario(each, each, NOT_UTF_8)))
                .toList();
    }

    private static List<Scenario> specialFiles() {
        String get =
                "run_quiet $ETCDCTL --endpoints $SECURE_TARGET --dial-timeout 30s --cert $FILES/$CERT --key $FILES/$KEY ";
        String use = "\nclient put key value; stop";
        return List.of(
                new Scenario("CA from a substitution", get + "--cacert <(cat $FILES/$CA) get key"),
                new Scenario(
                        "CA from a substitution for a snapshot",
                        get + "--cacert <(cat $FILES/$CA) snapshot save s >/dev/null; test -s s"),
                new Scenario(
                        "CA from standard input",
                        "cat $FILES/$CA | " + get + "--cacert /dev/stdin get key"),
                new Scenario(
                        "CA from a named pipe",
                        "mkfifo pipe; cat $FILES/$CA >pipe &\n" + get + "--cacert pipe get key"),
                new Scenario(
                        "configuration from a substitution",
                        START + "launch $ETCD --config-file <(configuration)" + use),
                new Scenario(
                        "configuration from standard input",
                        START + "launch $ETCD --config-file /dev/stdin < <(configuration)" + use),
                new Scenario(
                        "key from a substitution, and log to one",
                        START
                                + "serve --auth-token jwt,sign-method=HS256,priv-key=<(cat $FILES/$KEY) --log-outputs /dev/stderr,/dev/fd/6 6> >(cat >log)"
                                + use
                                + "; test -s log"),
                new Scenario(
                        "data and log as links",
                        START
                                + "mkdir a; ln -s a data; ln -s elsewhere log; serve --data-dir data --log-outputs log"
                                + use
                                + "; ls a; test -s elsewhere"),
                new Scenario(
                        "escapes in the log's path",
                        START
                                + """
                                serve --log-outputs "$WORK/a%20,b%20+,file://$WORK/c%20%C3%A9"; stop
                                serve --log-outputs "$WORK/d%20" --enable-log-rotation; stop
                                ls -Q
                                """),
                new Scenario(
                        "socket with an unusual name",
                        START
                                + """
                                serve --listen-client-urls "$URL,unix://größe:0"
                                run_quiet $ETCDCTL --endpoints unix://größe:0 --dial-timeout 30s put key value
                                stop
                                """),
                new Scenario(
                        "dots in a current directory in Latin-1",
                        "mkdir -p "
                                + LATIN_1
                                + "/{cluster,data/member/snap}; cd donn*/data/member/snap\n"
                                + """
                                head -c -32 $FILES/snapshot.db >db; echo 1 $PORT >../../../cluster/cluster
                                for file in db ../snap/db ../../../data/member/snap/db; do
                                  run $ETCDUTL snapshot restore $file --skip-hash-check --data-dir ../../../restored; rm -r ../../../restored
                                  if_plinth eval 'cmp db "$(sed -n "s/.*util recover \\(.*\\) shows.*/\\1/p" $OUT/errors)/member/snap/db"'
                                done
                                if_plinth run $PLINTH cluster down --folder ../../../cluster >/dev/null
                                """),
                new Scenario(
                        "dots in a deleted current directory",
                        "cp $FILES/snapshot.db .; mkdir a; cd a; rmdir ../a; run $ETCDUTL snapshot status ../snapshot.db 2>/dev/null",
                        "deleted.*absolute path"));
    }

    private static List<Scenario> installations() {
        Scenario use =
                new Scenario(
                        "installation",
                        """
                        install_into "$WORK/$name"
                        run_quiet "$ETCDCTL" --endpoints $SECURE_TARGET --dial-timeout 30s --cert $FILES/$CERT --key $FILES/$KEY \\
                          --cacert /dev/fd/8 get key 8<$FILES/$CA
                        run "$ETCDUTL" snapshot restore $FILES/snapshot.db --data-dir data
                        """);
        List<Scenario> all = new ArrayList<>();
        for (Scenario name : NAMES) {
            String refusal =
                    switch (name.name()) {
                        case "colon and comma" -> "colon.*rename";
                        case "emoji" -> "emoji.*rename";
                        default -> "";
                    };
            all.add(new Scenario(name.name(), name.script(), refusal).then(use));
        }
        all.add(
                new Scenario("colon, with another Java", "name=a:b; export without_runtime=yes")
                        .then(use));
        all.add(
                new Scenario("without pipes", "name='a é'; filter SystemCallFilter=~@ipc")
                        .then(use));
        all.add(new Scenario("exclamation mark", "name='a!'", "ends with \"!\".*rename").then(use));
        all.add(new Scenario("Latin-1", "name=" + LATIN_1, NOT_UTF_8).then(use));
        all.add(
                new Scenario(
                        "member in an installation",
                        START + "install_into \"$WORK/a b%20é#\\\\\"\nserve; exercise; stop"));
        return all;
    }

    @Override
    List<Scenario> scenarios() {
        List<Scenario> all = new ArrayList<>();
        for (Scenario folder : folders()) {
            USES.forEach(use -> all.add(folder.then(use)));
        }
        all.addAll(refusals());
        all.addAll(specialFiles());
        all.addAll(installations());
        return all;
    }
}
